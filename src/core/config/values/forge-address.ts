import { withoutTrailing } from "../../model/base/text.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { parseSshAddress } from "../git/address.ts";
import { checkHostAndPort, isLoopback } from "./network.ts";

type Forge = (typeof FORGES)[number];

export interface ForgeAddress {
  readonly forge?: Forge | undefined;
  readonly api?: string | undefined;
  readonly repository?: string | undefined;
}

export const FORGES = ["gitea", "github", "gitlab"] as const;

/** Public forge services. In `api`, `$&` stands for the matched host. */
const HOSTED_FORGES: readonly {
  readonly host: RegExp;
  readonly forge: Forge;
  readonly api: string;
}[] = [
  { host: /^(?:ssh\.|www\.)?github\.com$/, forge: "github", api: "https://api.github.com" },
  { host: /^[\w-]+\.ghe\.com$/, forge: "github", api: "https://api.$&" },
  { host: /^(?:altssh\.)?gitlab\.com$/, forge: "gitlab", api: "https://gitlab.com/api/v4" },
  { host: /^(?:codeberg\.org|gitea\.com)$/, forge: "gitea", api: "https://$&/api/v1" },
];

const API_PATHS = { gitea: "/api/v1", github: "/api/v3", gitlab: "/api/v4" };

/**
 * Infers the forge, API URL and repository from a repository URL. Explicit settings take
 * precedence.
 */
export function inferForge(url: string, explicit: ForgeAddress): ForgeAddress {
  const { host, origin, path } = splitUrl(url);
  const hostedForge = HOSTED_FORGES.find((each) => each.host.test(host));
  const canonicalHost = host.replace(/^forgejo\./, "gitea.");
  const forge =
    explicit.forge ??
    hostedForge?.forge ??
    FORGES.find((each) => canonicalHost.startsWith(`${each}.`));
  if (forge === undefined) return explicit;
  // A forge may be served under a path prefix. In a GitLab URL a prefix looks like a group, so the
  // prefix is taken from the explicit `api`.
  const prefix =
    forge === "gitlab"
      ? splitUrl(explicit.api ?? "").path.replace(/\/api\/v4$/, "")
      : path.split("/").slice(0, -2).join("/");
  const stripsPrefix = origin !== "" && path.startsWith(`${prefix}/`);
  const repository = checkForgeRepository(path.slice(stripsPrefix ? prefix.length + 1 : 1));
  // An SSH host that is not a known service yields no API URL. It may be an SSH alias, which must
  // not receive a token.
  const api = checkForgeApi(
    hostedForge
      ? host.replace(hostedForge.host, hostedForge.api)
      : origin + prefix + API_PATHS[forge],
  );
  return {
    forge,
    api: explicit.api ?? validValue(api),
    repository: explicit.repository ?? validValue(repository),
  };
}

/** Whether the API belongs to the repository's server, so that the source's token may be sent to it. */
export function isApiOnSourceServer(url: string, { forge, api }: ForgeAddress): boolean {
  const inferredApi = inferForge(url, { forge }).api;
  return inferredApi !== undefined && splitUrl(inferredApi).origin === splitUrl(api ?? "").origin;
}

/**
 * Splits a repository URL. `origin` is empty for SSH. `path` starts with a slash, and has no
 * `.git`.
 */
function splitUrl(url: string): Readonly<Record<"origin" | "host" | "path", string>> {
  const [, origin = "", host = "", path = ""] = /^(https?:\/\/([^/]+))(.*)$/i.exec(url) ?? [];
  const parts = parseSshAddress(url) ?? { host, path };
  return {
    origin: origin.toLowerCase(),
    host: parts.host.toLowerCase().replace(/:443$/, ""),
    path: withoutTrailing(parts.path.replace(/^\/*/, "/"), "/").replace(/\.git$/, ""),
  };
}

function validValue(checked: Checked<string>): string | undefined {
  return checked.ok ? checked.value : undefined;
}

const URL_LENGTH_MAX = 1024;

/** `https://host:port/path`; no user, query or fragment. */
const API_URL =
  /^(https?):\/\/([A-Za-z0-9][A-Za-z0-9.-]*|\[[0-9A-Fa-f:.]+\])(:\d{1,5})?(\/[\w.~/-]*)?$/i;

/**
 * One segment of a repository path on any forge. `.` and `..` are excluded because they would
 * change the URL.
 */
const PATH_SEGMENT = /^(?!\.{1,2}$)[A-Za-z0-9_.][A-Za-z0-9_.-]{0,254}$/;

/** The most segments in a repository path. GitLab nests groups up to twenty deep. */
const SEGMENTS_MAX = 21;

/**
 * Validates the base URL of a forge's API and removes trailing slashes. Errors never quote it,
 * because it may contain credentials.
 */
export function checkForgeApi(text: string): Checked<string> {
  if (text.includes("@")) {
    return invalid(
      "contains credentials",
      "a URL without credentials; use tokenFile or tokenEnv instead",
    );
  }
  const [, scheme = "", host = "", port = ""] = API_URL.exec(text) ?? [];
  if (text.length > URL_LENGTH_MAX || !checkHostAndPort(`${host}${port}`).ok) {
    return invalidApiUrl("is not a valid API URL");
  }
  if (scheme.toLowerCase() === "http" && !isLoopback(host)) {
    return invalidApiUrl("does not use HTTPS");
  }
  return { ok: true, value: withoutTrailing(text, "/") };
}

/** Accepts `owner/name`. On GitLab, the owner may be a path of groups. */
export function checkForgeRepository(text: string): Checked<string> {
  const parts = text.split("/");
  const isPath =
    parts.length >= 2 &&
    parts.length <= SEGMENTS_MAX &&
    parts.every((part) => PATH_SEGMENT.test(part));
  if (isPath && !text.endsWith(".git")) return { ok: true, value: text };
  return invalid(
    "is not a valid repository path",
    "the path on the forge, without .git, such as team/stack",
  );
}

/** Accepts label names that are valid on every forge. GitLab uses commas as separators. */
export function checkForgeLabel(text: string): Checked<string> {
  if (/^[^\p{C},]{1,50}$/u.test(text) && text.trim() === text) return { ok: true, value: text };
  return invalid(
    "is not a valid label",
    "a name of 1 to 50 characters, without commas or leading or trailing spaces",
  );
}

export function checkReviewer(text: string): Checked<string> {
  if (/^[\w.-]{1,255}(?:\/[\w.-]{1,255})?$/.test(text)) return { ok: true, value: text };
  return invalid("is not a valid reviewer", "a user's name without @, or organization/team");
}

function invalidApiUrl(what: string): Checked<string> {
  return invalid(
    what,
    "a URL such as https://git.example/api/v1, https://api.github.com or https://gitlab.example/api/v4 (http:// only for localhost)",
  );
}
