name: release
on:
  push:
    tags: ['v*']
permissions:
  contents: write

jobs:
  soak:
    uses: ./.github/workflows/soak.yml

  file:
    needs: soak
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # The upgrade test builds the previous release.
      - uses: ./.github/actions/toolchain
      # The tests on network namespaces need root.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run
      - name: Collect the executable, the in-browser simulator and the Java libraries
        run: |
          sudo chown -R "$USER" .
          mkdir -p target/release
          cp cli/target/kvctl cli/target/raft.html protocol/target/protocol-*.jar cli/testkit/target/testkit-*.jar target/release
          cp cli/target/kvctl.jar cli/target/kvctl.cmd target/release
          cp pom.xml target/release/kvctl-parent.pom
          cp protocol/pom.xml target/release/protocol.pom
          cp cli/testkit/pom.xml target/release/testkit.pom
          cd target/release
          sha256sum kvctl > kvctl.sha256
          sha256sum kvctl.jar > kvctl.jar.sha256
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes ./*
        working-directory: target/release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
