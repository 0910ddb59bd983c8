import type { Problem } from "../../core/model/base/problem.ts";
import type { PageAddress } from "../../ports/page-client.ts";
import type { CommandLine } from "./command-line.ts";

/** The commands that `--server` sends to the status page of a running agent. */
export const SERVER_COMMANDS = [
  "status",
  "history",
  "plan",
  "graph",
  "wait",
  "sync",
  "fetch",
  "rollback",
  "suspend",
  "resume",
  "hotfix",
  "restart",
  "retry",
  "login",
  "logout",
] as const;

/** These also serve to try out a change, so a configuration file comes before `LOCKSTEP_SERVER`. */
const LOCAL_FIRST_COMMANDS: ReadonlySet<string> = new Set(["plan", "graph"]);
const COMMANDS_WITHOUT_CONFIG: ReadonlySet<string> = new Set(
  "demo explain fleet init validate".split(" "),
);

/** The options that name a file, a cluster or a repository, or run a pass in this process. */
const LOCAL_OPTIONS = "config context kubeconfig agent ref path tokenEnv onePass from".split(" ");

const LOOPBACK = /^(?:localhost|\[::1\]|127(?:\.\d+){3})$/;

interface NamedServer {
  readonly text: string;
  readonly where: string;
}

/** The address that the user gave. The variable counts only for the commands that can use it. */
export function findServer(line: CommandLine, variable = ""): NamedServer | undefined {
  if (!SERVER_COMMANDS.some((name) => name === line.name)) return undefined;
  const [argument] = isLoginCommand(line) ? line.args : [];
  if (argument !== undefined) return { text: argument, where: "arguments" };
  if (line.has("server")) return { text: line.text("server") ?? "", where: "--server" };
  if (variable === "" || LOCAL_FIRST_COMMANDS.has(line.name)) return undefined;
  return { text: variable, where: "LOCKSTEP_SERVER" };
}

/** The variable's address, for a command that has no server and nothing local to work on but a configuration file. */
export function findFallbackServer(line: CommandLine, variable = ""): PageAddress | undefined {
  const isLocal =
    COMMANDS_WITHOUT_CONFIG.has(line.name) ||
    LOCAL_OPTIONS.some((key) => line.has(key)) ||
    namesSource(line);
  if (isLocal || checkAddress({ text: variable, where: "" }).length > 0) return undefined;
  return { url: new URL(variable).origin };
}

function namesSource({ name, sourceOptions: { source, mayBeStack } }: CommandLine): boolean {
  return (name === "sync" || name === "plan") && source !== undefined && mayBeStack !== true;
}

export function findServerProblems(
  line: CommandLine,
  server: NamedServer | undefined,
): readonly Problem[] {
  if (server === undefined) return findProblemsWithoutServer(line);
  const cause = server.where === "arguments" ? line.name : server.where;
  const what = `a URL or folder cannot be combined with ${cause}`;
  return [
    ...checkAddress(server),
    ...line.exclude(LOCAL_OPTIONS, cause),
    ...line.exclude(server.where === "arguments" ? ["server"] : [], "a URL"),
    ...line.exclude(isLoginCommand(line) ? ["stack", "namespace"] : [], line.name),
    ...line.check("port", {
      noun: "port",
      test: (value) => /^\d{1,5}$/.test(value) && Number(value) < 65_536,
      expected: "a number from 0 to 65535",
    }),
    ...(namesSource(line) ? [{ where: "arguments", what, expected: "the name of a stack" }] : []),
  ];
}

function isLoginCommand({ name }: CommandLine): boolean {
  return name === "login" || name === "logout";
}

function findProblemsWithoutServer(line: CommandLine): readonly Problem[] {
  if (isLoginCommand(line)) {
    const what = `${line.name} is missing the argument <url>`;
    return [{ where: "arguments", what, expected: `${line.name} <url>, or LOCKSTEP_SERVER` }];
  }
  if (line.name === "fetch") {
    const expected = "--server <url>, or LOCKSTEP_SERVER";
    return [{ where: "arguments", what: "fetch needs the status page of an agent", expected }];
  }
  if (SERVER_COMMANDS.some((name) => name === line.name)) {
    return line.reject(["caFile"], "needs --server", "--server <url>, or LOCKSTEP_SERVER");
  }
  const expected = `one of the commands ${SERVER_COMMANDS.join(", ")}`;
  const readsUrl = line.name === "init" && line.args.length > 0;
  return line.reject(
    readsUrl ? ["server"] : ["server", "caFile"],
    `does not apply to ${line.name}`,
    expected,
  );
}

/** The errors do not repeat the address, because it may hold a password. */
function checkAddress({ text, where }: NamedServer): readonly Problem[] {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`) {
    const expected = "a URL without a user or a path, such as https://lockstep.example";
    return [{ where, what: "is not the address of a status page", expected }];
  }
  if (url.protocol === "https:" || LOOPBACK.test(url.hostname)) return [];
  return [{ where, what: "would send the token unencrypted", expected: "https://, or loopback" }];
}
