# shellcheck shell=sh disable=SC2154
# The part of install.sh that runs the test set named by $tests. install.sh sources this file for --test.

# Adds the programs that the test set needs to $missing.
find_missing_test_programs() {
  if [ "$tests" != short ]; then
    have tmux || missing="$missing tmux"
    [ "$(uname -s)" != Linux ] || have ip || [ -x /usr/sbin/ip ] || missing="$missing iproute2"
    [ "$(uname -s)" != Linux ] || have haproxy || [ -x /usr/sbin/haproxy ] || missing="$missing haproxy"
    [ "$(uname -s)" != Linux ] || have strace || missing="$missing strace"
    have zsh || missing="$missing zsh"
    have python3 || missing="$missing python3"
    have redis-server || missing="$missing redis"
    have chromium || have chromium-browser || have google-chrome || missing="$missing chromium"
    have firefox-esr || have firefox || missing="$missing firefox"
  fi
  if [ "$tests" = soak ]; then
    { have prometheus && have promtool; } || missing="$missing prometheus"
  fi
}

# Prints Maven's output. For the short set, prints only a line for each module, and for every 20 test classes.
show_progress() {
  classes=0
  while IFS= read -r line; do
    case $tests$line in
      ci* | soak*) printf '%s\n' "$line" ;;
      *'] Building kvctl '[a-z]*)
        module=${line#*Building kvctl }
        info "building and testing ${module%% *}"
        ;;
      *'] Tests run: '*' -- in '*)
        classes=$((classes + 1))
        [ $((classes % 20)) -ne 0 ] || info "$classes test classes have run; the last one was ${line##*.}"
        ;;
    esac
  done
}

# Runs the tests with the given options for Maven, and exits after a summary.
run_tests() {
  log=target/test.log
  mkdir -p target
  rm -rf $log.passed ./*/target/*-reports ./*/*/target/*-reports
  start=$(date +%s)
  { mvn -B verify "$@" 2>&1 && : >$log.passed; } | tee $log | show_progress
  static_status=0
  if [ "$tests" != short ]; then
    wait "$static_checks" || static_status=$?
    cat target/static-checks.log
  fi
  seconds=$(($(date +%s) - start))
  # Each test run ends with a line such as "[INFO] Tests run: 9, Failures: 0, Errors: 0, Skipped: 1".
  counts=$(awk '/^\[[A-Z]+\] Tests run: .*Skipped: [0-9]+$/ { all += $4; failed += $6 + $8; skipped += $10 }
    END { printf "%d tests passed, %d failed and %d were skipped", all - failed - skipped, failed, skipped }' $log)
  summary="$counts in $((seconds / 60)) min $((seconds % 60)) s; the output is in $log"
  if [ "$tests" != short ]; then
    info "the slowest test classes:"
    awk '/Tests run: .* -- in / { time[$NF] += $13 } END { for (name in time) printf "%6d s  %s\n", time[name], name }' $log |
      sort -rn | head -n 20
  fi
  # Maven logs an error for each failure that it ignores, including a test process that crashes.
  if [ ! -e $log.passed ] || grep -qE '^\[ERROR\] (Tests run:|There .*(fail|fork)|Crashed tests)' $log; then
    # The message of a failed test continues on lines without a log level. Maven's launcher uses none either.
    awk '/^\[ERROR\] (Failures|Errors):/ { results = 1 } /^\[[A-Z]+\] Tests run:/ { results = 0 }
      /^\[/ { lines = 0 } results && NF && lines++ < 10 { print; found = 1 } END { exit !found }' $log >$log.failures ||
      { grep -E '^\[(ERROR|FATAL)\] .' $log || cat $log; } | sed '/Failed to execute goal/q' | tail -n 20 >$log.failures
    head -n 100 $log.failures | cut -c 1-300 >&2
    fail "the build failed: $summary"
  fi
  [ $static_status -eq 0 ] || fail "the static checks failed (see above); $summary"
  info "$summary"
  exit 0
}

install_wine() {
  [ "$(uname -sm)" = 'Linux x86_64' ] && .ci/fetch-windows-jdk || return 1
  missing='wine wine64'
  have wine || { have apt-get && find_root_command && apt_install; }
}

run_test_set() {
  if [ "$tests" = soak ]; then
    install_wine || info "skipping the tests under Wine, which need x86-64 Linux, Wine and micromamba"
  fi
  if [ "$tests" != short ]; then
    # The static checks use the CPU time that the build leaves, because much of it has one thread or waits.
    mkdir -p target
    nice -n 19 sh -c '.ci/check-js && .ci/check --all && .ci/check-planted' >target/static-checks.log 2>&1 &
    static_checks=$!
    # Maven continues after failed tests, so that all modules report theirs.
    run_tests -Dkvctl.tests="$tests" -Dmaven.test.failure.ignore
  else
    run_tests -Dmaven.javadoc.skip -pl cli -am
  fi
}
