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
      # The tests on network namespaces need root.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: reports
          path: '**/target/*-reports/*.txt'

  newer-jdks:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        java: [21, 25]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: ${{ matrix.java }}
          cache: maven
      - name: Run the tests that need no multi-process cluster
        run: mvn -B test

  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 17
          cache: maven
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
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 17
          cache: maven
      - name: Run a session on real nodes, the launcher and the REPL
        run: >-
          mvn -B verify -pl cli -am "-Dkvctl.tests=soak" "-Dtest=None" "-Dit.test=PortableSessionIT,WindowsIT"
          "-Dsurefire.failIfNoSpecifiedTests=false" "-Dfailsafe.failIfNoSpecifiedTests=false"
      - name: Run the storage tests
        run: mvn -B test -pl storage -am "-Dtest=kvctl/storage/**/*Test" "-Dsurefire.failIfNoSpecifiedTests=false"
