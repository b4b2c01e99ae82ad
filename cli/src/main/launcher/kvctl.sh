#!/bin/sh
# The kvctl launcher. The build appends the jar to this script, so the file runs both directly and with `java -jar`.
#   KVCTL_JAVA       the java command; by default the first Java 17 or newer in JAVA_HOME, PATH or a standard location
#   KVCTL_JAVA_OPTS  additional JVM options; they come last, so they override the launcher's own
# JAVA_TOOL_OPTIONS, JDK_JAVA_OPTIONS and _JAVA_OPTIONS also apply, except for conflicting heap and collector options.
min_java=17

# The standard locations, as patterns separated by colons. install.sh evaluates the lines that assign this variable.
standard_javas="/usr/lib/jvm/*/bin/java:/opt/java/*/bin/java:${HOME:-/root}/.sdkman/candidates/java/current/bin/java"
standard_javas="$standard_javas:/Library/Java/JavaVirtualMachines/*/Contents/Home/bin/java"
standard_javas="$standard_javas:${HOME:-/root}/Library/Java/JavaVirtualMachines/*/Contents/Home/bin/java"
standard_javas="$standard_javas:/opt/homebrew/opt/openjdk*/bin/java:/usr/local/opt/openjdk*/bin/java"

fail() {
  printf 'kvctl: %s\n' "$1" >&2
  exit 127
}

# Saves the variable named $1 before it is changed for the JVM, so that `kvctl lock` can restore it for its command.
save_variable() {
  eval "export KVCTL_SAVED_$1=\"\${$1+=\$$1}\""
}

# Sets $release to the major version of the java command $1 (empty if unknown) and $full_version to its full version.
# Reads the JDK's "release" file. If there is none and $2 is "run", falls back to `java -version`, which is slow because
# it starts a second JVM on every call.
detect_release() {
  release="" home=$1
  [ -x "$home" ] || return 0
  if [ -h "$home" ]; then
    for real in /usr/lib/jvm/*/bin/java; do # The likely targets; testing them is cheaper than forking readlink.
      if [ "$real" -ef "$home" ]; then home=$real; break; fi
    done
  fi
  if [ -h "$home" ]; then home=$(readlink -f "$home" 2>/dev/null) || home=$1; fi
  home=${home%/bin/java}
  if [ -r "$home/release" ]; then
    while IFS='=' read -r key value; do
      if [ "$key" = JAVA_VERSION ]; then release=${value#\"}; break; fi
    done <"$home/release"
  fi
  if [ -z "$release" ] && [ "$2" = run ]; then
    release=$("$1" -version 2>&1) || { release=""; return 0; }
    release=${release#*version \"}
  fi
  full_version=${release%%\"*}
  release=${release#1.} # Java 8 reports its version as 1.8.
  release=${release%%[!0-9]*}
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
  old_cwd=${PWD:-$(readlink "/proc/$$/cwd")}
  old_cwd=${old_cwd%" (deleted)"}
  { [ -n "$old_cwd" ] && cd "$old_cwd"; } 2>/dev/null || case $(readlink "/proc/$$/cwd" 2>/dev/null) in
    "" | *" (deleted)") fail "the directory ${old_cwd:-of this shell} no longer exists; cd to another one" ;;
  esac
fi

# The JVM encodes file names in the locale's charset, which is ASCII if no locale is set, as under cron. Switch to
# C.UTF-8, but only if that locale is installed, because child processes would warn otherwise. macOS does not need it.
case ${LC_ALL:-${LC_CTYPE:-${LANG:-C}}} in
  C | POSIX)
    if [ -d /usr/lib/locale/C.utf8 ] || [ -d /usr/lib/locale/C.UTF-8 ]; then
      if [ -n "${LC_ALL:-}" ]; then name=LC_ALL; else name=LC_CTYPE; fi
      save_variable $name
      export "$name=C.UTF-8"
    fi
    ;;
esac

self=$0
case $self in
  */*) ;;
  *) self=$(command -v -- "$self") || fail "cannot locate the kvctl executable; run it by its path" ;;
esac

java="" too_old=""
if [ -n "${KVCTL_JAVA:-}" ]; then
  detect_release "$KVCTL_JAVA" run
  [ -n "$release" ] || fail "KVCTL_JAVA=$KVCTL_JAVA is not a java command; unset it or point it to one"
  [ "$release" -ge "$min_java" ] ||
    fail "KVCTL_JAVA=$KVCTL_JAVA is Java $release, needs $min_java or newer; unset it or point it to a newer one"
  java=$KVCTL_JAVA
else
  on_path="" IFS=:
  for each in $PATH; do # Capturing the output of "command -v" would fork a subshell.
    if [ -f "$each/java" ] && [ -x "$each/java" ]; then on_path=$each/java; break; fi
  done
  # A java without a "release" file is usually a wrapper for another one, such as /usr/bin/java on macOS or a shim. Run
  # such commands only in a second pass.
  for method in read run; do
    too_old=""
    for each in "${JAVA_HOME:+$JAVA_HOME/bin/java}" "$on_path" $standard_javas; do
      detect_release "$each" $method
      [ -n "$release" ] || continue
      if [ "$release" -ge "$min_java" ]; then java=$each; break 2; fi
      too_old="$too_old $release"
    done
  done
  unset IFS
  [ -n "$java" ] || fail "needs Java $min_java or newer, found ${too_old:+only Java$too_old}${too_old:-none}; \
install one (Debian, Ubuntu: sudo apt install openjdk-17-jre-headless) or set KVCTL_JAVA"
fi

# Tell the JVM which standard streams are terminals, and whether stdout is a pipe. Java 17 would need native code to
# find out.
tty=
[ -t 0 ] && tty=0
[ -t 1 ] && tty=${tty}1
[ -t 2 ] && tty=${tty}2
[ -p /dev/fd/1 ] && tty=${tty}p
# Shells set COLUMNS but do not export it, so query the terminal width.
if [ -t 1 ] && [ -z "${COLUMNS:-}" ] && { size=$(stty size </dev/tty); } 2>/dev/null; then
  save_variable COLUMNS
  export COLUMNS="${size#* }"
fi

# Most commands are short-lived, so optimize for startup time and a small heap. CPU-intensive commands get the full JIT
# compiler and the default heap.
quick_jit="-XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=5"
plain=yes startup_opts=$quick_jit heap=-Xmx128m
for each in "$@"; do
  case $each in
    --) plain="" && break ;; # Only keys, values or the command of "lock" follow.
    --prefix) plain="" heap="" ;; # May scan, so it needs the same heap as scan.
    --program | --program=*) plain="" startup_opts=$quick_jit ;; # The grader leaves the CPUs to the program.
    -*) plain= ;;
    run | check | nemesis | simulate | verify | bench) startup_opts="" heap="" ;;
    import) startup_opts= ;;
    scan | keys | export) heap= ;; # These buffer one page per shard, with values of up to 4 MiB.
  esac
done
# Java 17 can load archived heap objects from a class data sharing (CDS) archive only with G1.
collector=-XX:+UseSerialGC
[ -n "$startup_opts" ] && [ "$release" -eq 17 ] && collector="-XX:+UseG1GC -XX:ParallelGCThreads=1 -XX:ConcGCThreads=1"
# Map the CDS archive at its preferred address. Relocating it to a random address takes as long as the command itself.
if [ "$release" -le 25 ]; then startup_opts="$startup_opts -XX:+UnlockDiagnosticVMOptions -XX:ArchiveRelocationMode=0"; fi

# Keep system-wide JVM options, except those that conflict with the options above and would prevent the JVM from
# starting.
set -f # Disable globbing, because options may contain a *.
for name in JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS; do
  eval "all=\${$name:-}"
  [ -n "$all" ] || continue
  save_variable $name
  kept=""
  for each in $all; do
    case $each in
      -XX:[+-]Use*GC | -XX:+AggressiveHeap) continue ;;
      -Xm[nsx]* | -XX:*HeapSize=*) [ -z "$heap" ] || continue ;;
    esac
    kept="$kept${kept:+ }$each"
  done
  if [ -n "$kept" ]; then export "$name=$kept"; else unset "$name"; fi
done
case ${KVCTL_JAVA_OPTS:-} in *-XX:+Use*GC*) collector="" ;; esac # The JVM rejects two collectors.
case ${KVCTL_JAVA_OPTS:-} in *-Xm[sx]*) heap="" ;; esac

# A node's heap is set in its topology, which takes a short-lived JVM to read.
if [ "${1:-} ${2:-}" = "node run" ]; then
  heap=$(
    # That JVM only reports conflicts with the system-wide options. It must not start their agents or logs.
    export KVCTL_JAVA_OPTS="${JAVA_TOOL_OPTIONS:-} ${JDK_JAVA_OPTIONS:-} ${_JAVA_OPTIONS:-} ${KVCTL_JAVA_OPTS:-}"
    unset JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS
    # shellcheck disable=SC2086 # $quick_jit must be split into arguments.
    "$java" $quick_jit -XX:+UseSerialGC -XX:-UsePerfData -cp "$self" kvctl.node.NodeJvmOptions "$@" </dev/null 2>/dev/null
  )
  case $heap in
    *"node options:"*) heap=${heap##*node options:} ;; # A wrapper for java may print more.
    *) heap= ;;
  esac
fi

# Use the CDS archive that `kvctl setup` created for this jar and Java version. An archive older than the jar is stale.
case $self in
  /*) jar=$self ;;
  *) jar=$PWD/$self ;;
esac
case $plain${1:-} in
  yesput | yesappend | yesget | yesdelete)
    # These commands bypass the argument parser, and -cp starts slightly faster than -jar, which processes the manifest.
    archive=data
    set -- -cp "$self" kvctl.cli.Main "$@"
    ;;
  *)
    archive=command
    set -- -jar "$self" "$@"
    ;;
esac
archive=${XDG_CACHE_HOME:-${HOME:-}/.cache}/kvctl$jar/$archive-$full_version.jsa
[ "$archive" -nt "$jar" ] || archive=

# shellcheck disable=SC2086 # The option variables must be split into arguments.
exec "$java" $collector $startup_opts $heap -Xss512k -XX:-UsePerfData -Xshare:auto \
  -Xlog:disable '-Xlog:all=error,cds*=off:stderr' \
  ${archive:+"-XX:SharedArchiveFile=$archive"} -Dkvctl.tty=$tty ${KVCTL_JAVA_OPTS:-} "$@"
