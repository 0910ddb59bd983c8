import { ForgeError } from "../../core/base/errors.ts";
import type { Json } from "../../core/object/json.ts";
import type { ForgeLimits, PullRequest, WantedPullRequest } from "../../ports/forge-port.ts";

/** What was found in an answer; a field that has to be there and is not is `undefined`. */
type Found = {
  readonly [Key in keyof PullRequest]: PullRequest[Key] | undefined;
};

/** A pull request out of a forge's answer. Throws `bad-answer` when it is none. */
export function readPullRequest(
  json: Json,
  parse: (json: Json) => Found,
  api: string,
): PullRequest {
  const { number, url, state, headCommit, base, title, body } = parse(json);
  if (
    number === undefined ||
    !Number.isSafeInteger(number) ||
    url === undefined ||
    state === undefined ||
    base === undefined ||
    title === undefined
  ) {
    throw new ForgeError(
      "bad-answer",
      `${api}: the response is not a pull request: check reports.pullRequest.forge and reports.pullRequest.api`,
    );
  }
  // A branch that is gone has no commit, and a body may be null.
  return { number, url, state, title, base, headCommit: headCommit ?? "", body: body ?? "" };
}

/** Which of the pull requests from a branch is meant (`ForgePort.findPullRequest`); they come newest first. */
export function choosePullRequest(
  found: readonly PullRequest[],
  { base, known }: Pick<WantedPullRequest, "base" | "known">,
): PullRequest | undefined {
  const open = found.filter(({ state }) => state === "open");
  return (
    open.find((each) => each.base === base) ??
    open[0] ??
    found.find((each) => each.base === base || each.number === known)
  );
}

type Texts = Partial<Readonly<Record<keyof ForgeLimits, string>>>;

/** Throws `too-large` for a text that is longer than the forge takes. */
export function refuseLongTexts(texts: Texts, limits: ForgeLimits, api: string): void {
  for (const name of ["title", "body", "description"] as const) {
    const { length } = texts[name] ?? "";
    if (length > limits[name]) {
      throw new ForgeError(
        "too-large",
        `${api}: a ${name} of ${length} characters was not sent: the forge's limit is ${limits[name]}`,
      );
    }
  }
}
