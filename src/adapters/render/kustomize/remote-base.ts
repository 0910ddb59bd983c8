import { isScalar, isSeq, parseDocument, visit } from "yaml";

interface RemoteBase {
  /** The repository, as Git takes it. */
  readonly url: string;
  readonly folder: string;
  readonly ref: string;
}

const REMOTE = /^\s*(?:git::)?(?:https?:|[a-z+]+:\/\/|github\.com[/:]|\w[\w.-]*@[\w.-]+:)/i;

/** Where the repository ends and the folder starts, in the order that kustomize tries. */
const SPLITS = [
  /^(.*?_git\/[^/]+)(.*)$/,
  /^(.*?)\/\/(.*)$/,
  /^(.*?\.git)(\/.*|)$/,
  /^([^/]+\/[^/]+)(.*)$/,
];

export function isRemote(entry: string): boolean {
  return REMOTE.test(entry);
}

/** Reads kustomize's notation for a folder of a Git repository. `undefined` for the URL of a single file. */
export function parseRemoteBase(entry: string): RemoteBase | undefined {
  const [address = "", query] = entry
    .replace(/^git::/, "")
    .replace(/^github\.com[/:]/i, "https://github.com/")
    .split("?");
  const parameters = new URLSearchParams(query);
  const ref = parameters.get("ref") ?? parameters.get("version") ?? "";
  const [, server = "", path = ""] = /^([a-z+]+:\/\/[^/]*\/|[^/:]+:)(.*)$/i.exec(address) ?? [];
  if (/^https?:/i.test(server) && /\.(?:ya?ml|json)$/.test(path)) return undefined;
  const [, repository = path, folder = ""] =
    SPLITS.find((split) => split.test(path))?.exec(path) ?? [];
  return { url: server + repository, folder: folder.replace(/^\/+/, "") || ".", ref };
}

/** Replaces list items in a kustomization and leaves every other byte as it is. */
export function replaceEntries(text: string, replacements: ReadonlyMap<string, string>): string {
  let result = "";
  let copied = 0;
  visit(parseDocument(text, { schema: "failsafe" }), {
    Pair(_, { value }) {
      for (const item of isSeq(value) ? value.items.filter(isScalar) : []) {
        const replacement = replacements.get(String(item.value));
        if (replacement === undefined || !item.range) continue;
        const [start, end] = item.range;
        result += text.slice(copied, start) + JSON.stringify(replacement);
        copied = start + text.slice(start, end).trimEnd().length;
      }
      return visit.SKIP;
    },
  });
  return result + text.slice(copied);
}
