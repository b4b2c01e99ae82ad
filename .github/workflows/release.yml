name: release
on:
  push:
    tags: ['v*']
permissions:
  contents: write

jobs:
  file:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - run: ./install.sh --test --long
      - run: sha256sum kvctl > kvctl.sha256
        working-directory: cli/target
      - name: Publish the executable, its checksum and the in-browser simulator
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes kvctl kvctl.sha256 raft.html
        working-directory: cli/target
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
