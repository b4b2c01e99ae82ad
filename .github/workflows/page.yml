name: page
on:
  push:
    branches: [main]
permissions:
  contents: read
  pages: write
  id-token: write
concurrency:
  group: page

jobs:
  publish:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    environment:
      name: github-pages
      url: ${{ steps.deployed.outputs.page_url }}
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/toolchain
      - run: ./install.sh
      - run: install -D cli/target/raft.html site/index.html
      - uses: actions/upload-pages-artifact@v5
        with:
          path: site
      - id: deployed
        uses: actions/deploy-pages@v5
