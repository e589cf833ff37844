# Bash completion for zklua: options, commands, their actions, and node paths from the server. It calls
# `zklua complete`, so it also completes the server names and custom commands in rc.lua.
#
# Installed as /usr/share/bash-completion/completions/zklua; or: source zklua.bash

# The words up to the cursor, as they were typed: bash takes them apart at colons, of which servers and the
# names of nodes are full. `kept` is the part of the last one that stays, and is not to be written again.
_zklua_words() {
    local rest=${COMP_LINE:0:COMP_POINT} i piece
    words=() kept=
    for ((i = 0; i <= COMP_CWORD; i++)); do
        ((i == 0)) || [[ $rest == [[:space:]]* ]] && words+=("")
        rest=${rest#"${rest%%[![:space:]]*}"}
        piece=${COMP_WORDS[i]}
        ((i == COMP_CWORD)) && piece=$rest kept=${words[-1]}
        words[-1]+=$piece
        rest=${rest:${#piece}}
    done
    [[ $piece == [:=] ]] && kept=${words[-1]}
}

# Prints a word without the quotes around it.
_zklua_unquoted() {
    case $1 in
        \'*\' | \"*\") printf %s "${1:1:-1}" ;;
        *) printf %s "$1" ;;
    esac
}

_zklua() {
    local words kept i line=() auth=() reply
    _zklua_words
    local cur=${words[-1]} last=$((${#words[@]} - 1))
    # Credentials are passed on as options, because zklua hides only those from `ps`.
    for ((i = 1; i <= last; i++)); do
        line+=("${words[i]}")
        [[ ${words[i]} == --auth ]] && ((i < last)) || continue
        i=$((i + 1))
        ((i < last)) && auth+=(--auth "$(_zklua_unquoted "${words[i]}")")
        line+=(hidden)
    done
    COMPREPLY=()
    if ! reply=$(zklua "${auth[@]}" complete -- "${line[*]}" 2>/dev/null); then
        compopt -o default # no node belongs there, but perhaps a file
    elif [[ -n $reply ]]; then
        mapfile -t COMPREPLY <<<"$reply"
    fi
    [[ ${#COMPREPLY[@]} -eq 1 && ${COMPREPLY[0]} == */ ]] && compopt -o nospace
    for i in "${!COMPREPLY[@]}"; do
        reply=${COMPREPLY[i]}
        # Between quotes it is as it is.
        if [[ $cur != [\'\"]* && $reply == *[!A-Za-z0-9_/.,:=@%+-]* ]]; then
            printf -v reply %q "$reply"
        fi
        COMPREPLY[i]=${reply#"$kept"}
    done
}
complete -F _zklua zklua
