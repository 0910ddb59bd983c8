import type { Option, Command as Program } from "commander";
import { shellQuote } from "../../core/model/base/shell-quote.ts";

export const SHELLS: readonly string[] = ["bash", "zsh", "fish"];

/** Options that take one of a few words. All other values complete as file names. */
const OPTION_CHOICES: ReadonlyMap<string | undefined, string> = new Map([
  ["--output", "text json"],
  ["--log-format", "text json"],
  ["--from", "flux argocd"],
]);

/** A script that completes commands and options. It is static, so pressing Tab does not start Node.js. */
export function completionScript(shell: string, program: Program): string {
  if (shell === "fish") return fishScript(program);
  const prelude =
    shell === "zsh"
      ? "(( $+functions[compdef] )) || { autoload -Uz compinit && compinit; }\nautoload -Uz bashcompinit && bashcompinit\n"
      : "";
  return prelude + bashScript(program);
}

function flagsOf(options: readonly Option[]): string[] {
  return [...new Set(options.flatMap(({ short, long }) => [short ?? [], long ?? []].flat()))];
}

function bashScript(program: Program): string {
  const { commands } = program;
  // In Commander, `required` means that the option takes a value.
  const optionsWithValue = [program, ...commands]
    .flatMap(({ options }) => options)
    .filter(({ required }) => required);
  const valueFlagsPattern = flagsOf(optionsWithValue).join("|");
  const valueCases = optionsWithValue
    .filter(({ long }) => OPTION_CHOICES.has(long))
    .map((each) => `${flagsOf([each]).join("|")}) choices="${OPTION_CHOICES.get(each.long)}" ;;`);
  const flagCases = commands.map(
    (each) => `${each.name()}:-*) choices="$global ${flagsOf(each.options).join(" ")}" ;;`,
  );
  return `_lockstep() {
  local current="\${COMP_WORDS[COMP_CWORD]}" name="" choices="" i
  local global="${flagsOf(program.options).join(" ")} --help"
  for ((i = 1; i < COMP_CWORD; i++)); do
    case "\${COMP_WORDS[i]}" in
      ${valueFlagsPattern}) [[ "\${COMP_WORDS[i+1]}" == "=" ]] && ((i++)); ((i++)) ;;
      -*) ;;
      *) name="\${COMP_WORDS[i]}"; break ;;
    esac
  done
  case "$name:$current" in
    ${flagCases.join("\n    ")}
    :-*) choices="$global" ;;
    :*|help:*) choices="${commands.map((each) => each.name()).join(" ")} help" ;;
    completion:*) choices="${SHELLS.join(" ")}" ;;
  esac
  case "\${COMP_WORDS[COMP_CWORD-1]}" in
    ${valueCases.join("\n    ")}
    ${valueFlagsPattern}) choices="" ;;
  esac
  COMPREPLY=($(compgen -W "$choices" -- "$current"))
}
complete -o default -F _lockstep lockstep
`;
}

function fishScript(program: Program): string {
  const rules = [
    ...program.options.map(fishOption),
    ...program.commands.flatMap((command) => [
      `-f -n __fish_use_subcommand -a ${command.name()} -d ${shellQuote(command.description())}`,
      ...command.options.map(
        (each) => `-n '__fish_seen_subcommand_from ${command.name()}' ${fishOption(each)}`,
      ),
    ]),
  ];
  return rules.map((rule) => `complete -c lockstep ${rule}\n`).join("");
}

function fishOption(option: Option): string {
  const short = option.short === undefined ? "" : ` -s ${option.short.slice(1)}`;
  const value = OPTION_CHOICES.has(option.long)
    ? ` -x -a '${OPTION_CHOICES.get(option.long)}'`
    : " -r";
  return `-l ${option.name()}${short}${option.required ? value : ""} -d ${shellQuote(option.description)}`;
}
