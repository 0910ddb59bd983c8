import { isWebhookFailure } from "../model/base/errors.ts";

/** What Kubernetes tells apart only in the text of a message. */
const KUBERNETES_TEXTS = {
  MissingServiceAccount: /error looking up service account/,
  MissingClass: /no PriorityClass with name|RuntimeClass "[^"]*" not found/,
  NotFound: / not found\b/,
  QuotaExceeded: /exceeded quota/,
  RunsAsRoot: /runAsNonRoot and image/,
  NoMatchingNode: /are available: \d+ node\(s\) didn't match Pod's node affinity\/selector\./,
  WebhookFailed: { test: isWebhookFailure },
};

/** What a stall's `reason` does not say. Lockstep sets the last ones where it finds the fact. */
export type StallCode =
  | keyof typeof KUBERNETES_TEXTS
  | "MissingStorageClass"
  | "Paused"
  | "UnreplacedPod"
  | "RunsUnready"
  | "NotStarted";

export function hasCode(
  cause: { readonly message: string; readonly codes?: readonly string[] } | undefined,
  code: StallCode,
): boolean {
  const texts: Partial<Record<StallCode, Pick<RegExp, "test">>> = KUBERNETES_TEXTS;
  return texts[code]?.test(cause?.message ?? "") ?? cause?.codes?.includes(code) === true;
}
