import { ForgeError } from "../../core/model/base/errors.ts";
import { withoutTrailing } from "../../core/model/base/text.ts";
import { type Json, textAt } from "../../core/model/object/json.ts";
import type { ForgeLimits, ForgePort, NewPullRequest } from "../../ports/forge-port.ts";
import type { PreviewForge } from "../../ports/preview-forge.ts";
import type { ForgeClient } from "./client.ts";
import { withCleanDescription } from "./commit-status.ts";
import { readPages } from "./pagination.ts";
import { type PullRequestFields, readPullRequest } from "./pull-request.ts";

type Operation =
  | "findPullRequest"
  | "addLabels"
  | "requestReview"
  | "closePullRequest"
  | "setCommitStatus"
  | "findCommitStatus";

/** What differs between the APIs of forges, for one repository. Paths are from the API's base URL. */
export interface Dialect
  extends Pick<ForgePort, Operation | "limits">,
    Pick<PreviewForge, "compare"> {
  /** The forge's term, for messages. */
  readonly noun: "pull request" | "merge request";
  readonly repositoryPath: string;
  readonly pullsPath: string;
  /** A query for the open pull requests, which ends in the parameter for the target branch. */
  readonly openQuery: string;
  readonly pageSizeParameter: "per_page" | "limit";
  readonly updateMethod: "PATCH" | "PUT";
  readonly commentsPath: (number: number) => string;
  readonly commentPath: (number: number, id: number) => string;
  /** The response field that holds the repository's web URL. */
  readonly webUrlField: "html_url" | "web_url";
  /** The path between that URL and the branch name, in a file's URL: `src/branch`. */
  readonly filePathPrefix: string;
  readonly parse: (json: Json) => PullRequestFields;
  /** The body of a request that creates or updates a pull request. */
  readonly toFields: (pull: Partial<NewPullRequest>) => object;
  readonly toComment: (text: string) => object;
}

/**
 * The HTTP statuses for a second open pull request between the same branches: 422 from GitHub, 409
 * from Gitea and GitLab.
 */
const DUPLICATE_STATUSES = new Set([409, 422]);

/** Adds the operations that are alike at all forges. */
export function createForge(http: ForgeClient, dialect: Dialect): ForgePort {
  const { limits, noun, pullsPath, findPullRequest, toFields } = dialect;

  /** Throws `too-large` for a text over the forge's limit. */
  function checkLimits(texts: Partial<Readonly<Record<keyof ForgeLimits, string>>>): void {
    for (const name of ["title", "body", "description"] as const) {
      const { length } = texts[name] ?? "";
      if (length <= limits[name]) continue;
      const message = `${http.access.api}: a ${name} of ${length} characters was not sent: the forge's limit is ${limits[name]}`;
      throw new ForgeError("too-large", message);
    }
  }

  async function readList(path: string, action: string): Promise<readonly Json[]> {
    const list = { path: `${path}?${dialect.pageSizeParameter}=100`, action };
    return (await Array.fromAsync(readPages(http, list))).flat();
  }

  let webUrl: string | undefined;
  return {
    limits,
    findPullRequest,
    addLabels: dialect.addLabels,
    requestReview: dialect.requestReview,
    closePullRequest: dialect.closePullRequest,
    findCommitStatus: dialect.findCommitStatus,
    async createPullRequest(pull) {
      checkLimits(pull);
      const response = await http.send({ method: "POST", path: pullsPath, body: toFields(pull) });
      const { head, base } = pull;
      const isDuplicate = DUPLICATE_STATUSES.has(response.status);
      const existing = isDuplicate ? await findPullRequest({ head, base }) : undefined;
      if (existing?.state === "open") return existing;
      return readPullRequest(http, dialect.parse(http.jsonOrThrow(response, `open a ${noun}`)));
    },
    async updatePullRequest(number, { title, body }) {
      checkLimits({ title, body });
      const [path, action] = [`${pullsPath}/${number}`, `update ${noun} ${number}`];
      await http.write(dialect.updateMethod, path, toFields({ title, body }), action);
    },
    async comment(number, body) {
      checkLimits({ body });
      const action = `comment on ${noun} ${number}`;
      await http.write("POST", dialect.commentsPath(number), dialect.toComment(body), action);
    },
    async hasComment(number, prefix) {
      const action = `read the comments of ${noun} ${number}`;
      const comments = await readList(dialect.commentsPath(number), action);
      return comments.some((each) => textAt(each, "body")?.startsWith(prefix));
    },
    async listCommitMessages(number) {
      const action = `read the commits of ${noun} ${number}`;
      const commits = await readList(`${pullsPath}/${number}/commits`, action);
      // GitLab has the message at the top level.
      return commits.flatMap(
        (each) => textAt(each, "commit", "message") ?? textAt(each, "message") ?? [],
      );
    },
    async setCommitStatus(commit, status) {
      const cleaned = withCleanDescription(status);
      checkLimits(cleaned);
      await dialect.setCommitStatus(commit, cleaned);
    },
    async findFileUrl({ branch, path }) {
      const { repositoryPath, webUrlField, filePathPrefix } = dialect;
      webUrl ??= textAt(await http.get(repositoryPath, "read the repository"), webUrlField) ?? "";
      if (!/^https?:/i.test(webUrl) || !URL.canParse(webUrl)) return undefined;
      const { origin, pathname } = new URL(webUrl);
      const segments = [filePathPrefix, branch, path].flatMap((each) => each.split("/"));
      const filePath = segments.map(encodeURIComponent).join("/");
      const url = `${origin}${withoutTrailing(pathname, "/")}/${filePath}`;
      // Parentheses would end a Markdown link.
      return url.replaceAll("(", "%28").replaceAll(")", "%29");
    },
    close: async () => http.close(),
  };
}
