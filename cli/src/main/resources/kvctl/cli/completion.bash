# kvctl completion for bash; load it by: eval "$(kvctl completion bash)"
_kvctl() {
  local program=${COMP_WORDS[0]} word=${2-${COMP_WORDS[COMP_CWORD]}} kind value
  COMPREPLY=()
  # Redirections and paths that begin with a variable are left to bash.
  if [[ ${3-} == [\<\>]* || $word == \$*/* ]]; then
    compopt -o default 2>/dev/null
    return 0
  fi
  type -P -- "$program" >/dev/null || program=kvctl
  # kvctl quotes the candidates. They must not pass through compgen -W or eval, which would expand them.
  while IFS=$'\t' read -r kind value; do
    COMPREPLY+=("$value")
    case $kind in prefix | directory) compopt -o nospace 2>/dev/null ;; esac
  done < <(command "$program" __complete bash "${COMP_LINE:0:COMP_POINT}" "$word" </dev/null 2>/dev/null)
  return 0
}
complete -F _kvctl kvctl
