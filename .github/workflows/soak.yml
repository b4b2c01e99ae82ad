name: soak
on:
  schedule:
    - cron: '23 2 * * 1,4'
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read

jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # The upgrade tests build earlier releases.
      - uses: ./.github/actions/toolchain
      - uses: mamba-org/setup-micromamba@v3 # It installs the JDK for the tests under Wine.
      # The tests on network namespaces need root.
      - run: sudo --preserve-env env "PATH=$PATH" ./install.sh --test --soak
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: soak-reports
          path: |
            target/test.log
            **/target/*-reports/*.txt

  # Users keep the sources in directories such as "My Courses".
  path-with-space:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v6
        with:
          path: My Courses
      - uses: ./My Courses/.github/actions/toolchain
      - run: '"My Courses/install.sh" --test'
