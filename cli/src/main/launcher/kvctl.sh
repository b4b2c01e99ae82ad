#!/bin/sh
# The kvctl launcher. The build appends the jar to this script, so the file runs both directly and with `java -jar`.
#   KVCTL_JAVA       the java command; by default the first Java 25 or newer in JAVA_HOME, PATH or a standard location
#   KVCTL_JAVA_OPTS  additional JVM options; they come last, so they override the launcher's own
# JAVA_TOOL_OPTIONS, JDK_JAVA_OPTIONS and _JAVA_OPTIONS also apply, except for conflicting heap, collector and AOT options.
#
# Assigning to a variable that the caller has exported would change it for every program that kvctl starts. The names of
# this script's variables therefore begin with _kv_, and any other variable is passed to save_variable first.
_kv_min_java=25
_kv_build=00000000 # The build inserts the checksum of the jar.

# The standard locations, as patterns separated by colons. install.sh evaluates the lines that assign this variable.
_kv_standard_javas="/usr/lib/jvm/*/bin/java:/opt/java/*/bin/java:${HOME:-/root}/.sdkman/candidates/java/current/bin/java"
_kv_standard_javas="$_kv_standard_javas:/Library/Java/JavaVirtualMachines/*/Contents/Home/bin/java"
_kv_standard_javas="$_kv_standard_javas:${HOME:-/root}/Library/Java/JavaVirtualMachines/*/Contents/Home/bin/java"
_kv_standard_javas="$_kv_standard_javas:/opt/homebrew/opt/openjdk*/bin/java:/usr/local/opt/openjdk*/bin/java"

fail() {
  printf 'kvctl: %s\n' "$1" >&2
  exit 127
}

# Saves the variable named $1 before it is changed for the JVM, so that kvctl can restore it for other programs.
save_variable() {
  eval "export KVCTL_SAVED_$1=\"\${$1+=\$$1}\""
}

# Sets $_kv_release to the major version of the java command $1 (empty if unknown) and $_kv_full_version to its full
# version. Reads the JDK's "release" file. If there is none and $2 is "run", falls back to `java -version`, which is
# slow because it starts a second JVM on every call.
detect_release() {
  _kv_release="" _kv_home=$1
  [ -x "$_kv_home" ] || return 0
  if [ -h "$_kv_home" ]; then
    for _kv_real in /usr/lib/jvm/*/bin/java; do # The likely targets; testing them is cheaper than forking readlink.
      if [ "$_kv_real" -ef "$_kv_home" ]; then _kv_home=$_kv_real; break; fi
    done
  fi
  if [ -h "$_kv_home" ]; then _kv_home=$(readlink -f "$_kv_home" 2>/dev/null) || _kv_home=$1; fi
  _kv_home=${_kv_home%/bin/java}
  if [ -r "$_kv_home/release" ]; then
    while IFS='=' read -r _kv_key _kv_value; do
      if [ "$_kv_key" = JAVA_VERSION ]; then _kv_release=${_kv_value#\"}; break; fi
    done <"$_kv_home/release"
  fi
  if [ -z "$_kv_release" ] && [ "$2" = run ]; then
    _kv_release=$("$1" -version 2>&1) || { _kv_release=""; return 0; }
    _kv_release=${_kv_release#*version \"}
  fi
  _kv_full_version=${_kv_release%%[\"-]*} # Only `java -version` reports a suffix such as -ea.
  _kv_release=${_kv_release#1.} # Java 8 reports its version as 1.8.
  _kv_release=${_kv_release%%[!0-9]*}
}

# If a standard stream is closed, the next file opened would get its descriptor and be read or written by mistake.
# Reserve the descriptor with /dev/null, opened in the opposite direction so that using the stream still fails.
{ true 3<&0; } 2>/dev/null || exec 0>/dev/null
{ true 3>&1; } 2>/dev/null || exec 1</dev/null
true 3>&2 || exec 2</dev/null

# The JVM cannot start in a deleted working directory. If the directory was recreated, for example by a fresh checkout,
# change to the new one. A directory that exists but is not accessible by its path, for example below another user's
# home, works as it is.
if [ -d . ] && ! [ . -ef "${PWD:-}" ]; then
  _kv_old_cwd=${PWD:-$(readlink "/proc/$$/cwd")}
  _kv_old_cwd=${_kv_old_cwd%" (deleted)"}
  { [ -n "$_kv_old_cwd" ] && cd "$_kv_old_cwd"; } 2>/dev/null || case $(readlink "/proc/$$/cwd" 2>/dev/null) in
    "" | *" (deleted)") fail "the directory ${_kv_old_cwd:-of this shell} no longer exists; cd to another one" ;;
  esac
fi

# The JVM encodes file names in the locale's charset, which is ASCII if no locale is set, as under cron, or if any
# locale variable names one that is not installed, as after ssh. Switch to C.UTF-8, but only if that locale is
# installed, because child processes would warn otherwise. macOS does not need it.
case ${LC_ALL:-${LC_CTYPE:-${LANG:-C}}} in
  C | POSIX | *[Uu][Tt][Ff]*8*)
    if [ -d /usr/lib/locale/C.utf8 ] || [ -d /usr/lib/locale/C.UTF-8 ]; then
      save_variable LC_ALL
      export LC_ALL=C.UTF-8
    fi
    ;;
esac

_kv_self=$0
case $_kv_self in
  */*) ;;
  *) _kv_self=$(command -v -- "$_kv_self") || fail "cannot locate the kvctl executable; run it by its path" ;;
esac

_kv_java="" _kv_too_old=""
if [ -n "${KVCTL_JAVA:-}" ]; then
  detect_release "$KVCTL_JAVA" run
  [ -n "$_kv_release" ] || fail "KVCTL_JAVA=$KVCTL_JAVA is not a java command; unset it or point it to one"
  [ "$_kv_release" -ge "$_kv_min_java" ] ||
    fail "KVCTL_JAVA=$KVCTL_JAVA is Java $_kv_release, needs $_kv_min_java or newer; \
unset it or point it to a newer one"
  _kv_java=$KVCTL_JAVA
else
  _kv_on_path="" IFS=:
  for _kv_each in $PATH; do # Capturing the output of "command -v" would fork a subshell.
    if [ -f "$_kv_each/java" ] && [ -x "$_kv_each/java" ]; then _kv_on_path=$_kv_each/java; break; fi
  done
  # A java without a "release" file is usually a wrapper for another one, such as /usr/bin/java on macOS or a shim. Run
  # such commands only in a second pass.
  for _kv_method in read run; do
    _kv_too_old=""
    for _kv_each in "${JAVA_HOME:+$JAVA_HOME/bin/java}" "$_kv_on_path" $_kv_standard_javas; do
      detect_release "$_kv_each" $_kv_method
      [ -n "$_kv_release" ] || continue
      if [ "$_kv_release" -ge "$_kv_min_java" ]; then _kv_java=$_kv_each; break 2; fi
      _kv_too_old="$_kv_too_old $_kv_release"
    done
  done
  unset IFS
  [ -n "$_kv_java" ] || fail "needs Java $_kv_min_java or newer, \
found ${_kv_too_old:+only Java$_kv_too_old}${_kv_too_old:-none}; \
install one with your package manager or from https://adoptium.net, or set KVCTL_JAVA"
fi

# Tell the JVM which standard streams are terminals, and whether stdout is a pipe. It would need native code to
# find out.
_kv_tty=
[ -t 0 ] && _kv_tty=0
[ -t 1 ] && _kv_tty=${_kv_tty}1
[ -t 2 ] && _kv_tty=${_kv_tty}2
[ -p /dev/fd/1 ] && _kv_tty=${_kv_tty}p
# Shells set COLUMNS and LINES but do not export them, so query the terminal size.
if [ -t 1 ] && { _kv_size=$(stty size </dev/tty); } 2>/dev/null; then
  save_variable COLUMNS
  save_variable LINES
  export COLUMNS="${COLUMNS:-${_kv_size#* }}" LINES="${LINES:-${_kv_size% *}}"
fi

# Most commands are short-lived, so optimize for startup time and a small heap. CPU-intensive commands get the full JIT
# compiler and the default heap. The build replaces each @NAME@ with the names of commands; see LauncherScript.
_kv_quick_jit="-XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=5"
_kv_plain=yes _kv_has_child="" _kv_startup_opts=$_kv_quick_jit _kv_heap=-Xmx128m
for _kv_each in "$@"; do
  case $_kv_each in
    --) _kv_plain="" && break ;; # Only keys, values or the command of "lock" or "cluster run" follow.
    lock | cluster) _kv_has_child=yes ;;
    --prefix) _kv_plain="" _kv_heap="" ;; # May scan, so it needs the same heap as scan.
    --program | --program=*) _kv_plain="" _kv_startup_opts=$_kv_quick_jit ;; # Leaves the CPUs to the program.
    -*) _kv_plain= ;;
    @FULL_JIT@) _kv_startup_opts= ;;
  esac
  case $_kv_each in
    @LARGE_HEAP@) _kv_heap= ;;
  esac
done
if [ -n "$_kv_has_child" ] && [ "$_kv_each" = -- ]; then
  # The command after -- inherits the JVM's limit on open files, which the JVM would raise.
  _kv_startup_opts="$_kv_startup_opts -XX:-MaxFDLimit"
  # A shell drops and adds variables, but Linux keeps the original environment. One variable may hold at most 128 KiB.
  _kv_environment=$({ base64 <"/proc/$$/environ"; } 2>/dev/null)
  [ ${#_kv_environment} -lt 131000 ] || _kv_environment=""
  export KVCTL_CALLER_ENVIRONMENT="$_kv_environment"
fi
_kv_collector=-XX:+UseSerialGC
# Map the class data sharing (CDS) archive at its preferred address. Relocating it to a random address takes as long as
# the command itself.
if [ "$_kv_release" -le 25 ]; then
  _kv_startup_opts="$_kv_startup_opts -XX:+UnlockDiagnosticVMOptions -XX:ArchiveRelocationMode=0"
fi

# Keep system-wide JVM options, except those that conflict with the options above and would prevent the JVM from
# starting.
set -f # Disable globbing, because options may contain a *.
for _kv_name in JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS; do
  eval "_kv_all=\${$_kv_name:-}"
  [ -n "$_kv_all" ] || continue
  save_variable $_kv_name
  _kv_kept=""
  for _kv_each in $_kv_all; do
    case $_kv_each in
      -XX:[+-]Use*GC | -XX:+AggressiveHeap | -XX:AOT*) continue ;;
      -Xm[nsx]* | -XX:*HeapSize=*) [ -z "$_kv_heap" ] || continue ;;
    esac
    _kv_kept="$_kv_kept${_kv_kept:+ }$_kv_each"
  done
  if [ -n "$_kv_kept" ]; then export "$_kv_name=$_kv_kept"; else unset "$_kv_name"; fi
done
case ${KVCTL_JAVA_OPTS:-} in *-XX:+Use*GC*) _kv_collector="" ;; esac # The JVM rejects two collectors.
case ${KVCTL_JAVA_OPTS:-} in *-Xm[sx]*) _kv_heap="" ;; esac

# Any release of the JDK may remove a tuning flag, so the JVM is told to ignore unknown options. The user's options are
# checked first, by a JVM that exits as soon as it has parsed -Xinternalversion.
_kv_lenient=-XX:+IgnoreUnrecognizedVMOptions _kv_kept=""
for _kv_each in ${KVCTL_JAVA_OPTS:-}; do
  case $_kv_each in
    -Xlog*) ;; # Parsing it would create or rotate a log file.
    *) _kv_kept="$_kv_kept $_kv_each" ;;
  esac
done
[ -z "$_kv_kept" ] || _kv_error=$(
  unset JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS
  # shellcheck disable=SC2086 # $_kv_kept must be split into arguments.
  "$_kv_java" -XX:+UnlockDiagnosticVMOptions $_kv_kept -Xinternalversion 2>&1 </dev/null
) || fail "Java rejects KVCTL_JAVA_OPTS: $_kv_error"

# A node's heap is set in its topology, which takes a short-lived JVM to read.
if [ "${1:-} ${2:-}" = "node run" ]; then
  _kv_heap=$(
    # That JVM only reports conflicts with the system-wide options. It must not start their agents or logs.
    export KVCTL_JAVA_OPTS="${JAVA_TOOL_OPTIONS:-} ${JDK_JAVA_OPTIONS:-} ${_JAVA_OPTIONS:-} ${KVCTL_JAVA_OPTS:-}"
    unset JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS
    # shellcheck disable=SC2086 # $_kv_quick_jit must be split into arguments.
    "$_kv_java" $_kv_lenient $_kv_quick_jit -XX:+UseSerialGC -XX:-UsePerfData -cp "$_kv_self" \
      kvctl.node.NodeJvmOptions "$@" </dev/null 2>/dev/null
  )
  case $_kv_heap in
    *"node options:"*) _kv_heap=${_kv_heap##*node options:} ;; # A wrapper for java may print more.
    *) _kv_heap= ;;
  esac
fi

# Use the CDS archive that `kvctl setup` created for this build and Java version. The JVM rejects it if the jar has
# been touched since, and would then start more slowly than without it.
case $_kv_self in
  /*) _kv_jar=$_kv_self ;;
  *) _kv_jar=$PWD/$_kv_self ;;
esac
case $_kv_plain${1:-} in
  @FAST_PATH@)
    # These commands bypass the argument parser.
    _kv_archive=data
    ;;
  *) _kv_archive=command ;;
esac
# -cp starts faster than -jar, which reads the manifest. Nodes and JLine need its entries.
if [ $_kv_archive = command ]; then
  set -- -jar "$_kv_self" "$@"
else
  set -- -cp "$_kv_self" kvctl.cli.Main "$@"
fi
_kv_archive=${XDG_CACHE_HOME:-${HOME:-}/.cache}/kvctl$_kv_jar/$_kv_archive-$_kv_full_version-$_kv_build.jsa
[ "$_kv_archive" -nt "$_kv_jar" ] || _kv_archive=
case ${KVCTL_JAVA_OPTS:-} in *-XX:AOT*) _kv_archive= ;; esac # The JVM rejects an archive together with an AOT cache.

# The JVM suspends its threads with SIGUSR2, and crashes if another process sends it. Make it use SIGVTALRM instead.
save_variable _JAVA_SR_SIGNUM
export _JAVA_SR_SIGNUM=26

# The JVM always answers SIGQUIT with a thread dump, which DisplayVMOutputToStderr keeps out of standard output.
# shellcheck disable=SC2086 # The option variables must be split into arguments.
exec "$_kv_java" $_kv_lenient $_kv_collector $_kv_startup_opts $_kv_heap -Xss512k -XX:-UsePerfData \
  -XX:+DisplayVMOutputToStderr -Xlog:disable '-Xlog:all=error,cds*=off:stderr' \
  ${_kv_archive:+"-XX:SharedArchiveFile=$_kv_archive"} -Dkvctl.tty=$_kv_tty ${KVCTL_JAVA_OPTS:-} "$@"
