name: test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # The upgrade test builds the previous release.
      - uses: ./.github/actions/toolchain
      # The tests on network namespaces need root.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: reports
          path: '**/target/*-reports/*.txt'

  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/toolchain
      - name: Run the tests that need no multi-process cluster
        run: mvn -B test
      - name: Start a cluster and kill its leader
        run: |
          ./install.sh
          export PATH=~/.local/bin:$PATH
          kvctl cluster up --detach
          kvctl put city Delhi
          kvctl kill leader-of:city
          test "$(kvctl get city)" = Delhi
          kvctl cluster down --purge --yes

  windows:
    runs-on: windows-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/toolchain
      - name: Run a session on real nodes, the launcher and the REPL
        run: >-
          mvn -B verify -pl cli -am "-Dkvctl.tests=soak" "-Dtest=None" "-Dit.test=PortableSessionIT,WindowsIT"
          "-Dsurefire.failIfNoSpecifiedTests=false" "-Dfailsafe.failIfNoSpecifiedTests=false"
      - name: Run the storage tests
        run: mvn -B test -pl storage -am "-Dtest=kvctl/storage/**/*Test" "-Dsurefire.failIfNoSpecifiedTests=false"
