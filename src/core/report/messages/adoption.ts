import type { UnadoptedReason } from "../../drift/adopt/adoption.ts";
import { capitalize } from "../../model/base/sentences.ts";
import { countText, shortCommit } from "../../model/base/text.ts";
import { timeText } from "../../model/base/time.ts";
import { readablePath } from "../../model/object/pointer.ts";
import type { DeclinedStatus, PullRequestStatus } from "../../state/status/status-document.ts";
import type { ObjectNamer } from "../../state/wording/objects.ts";
import { valueText } from "./drift.ts";
import { markdownCode } from "./markdown.ts";

/** Why a live value is not adopted, and what the user can do. One sentence without a full stop. */
export function explainUnadopted(reason: UnadoptedReason): string {
  return SENTENCES[reason];
}

/** The keys are public reason codes. */
const SENTENCES: Readonly<Record<UnadoptedReason, string>> = {
  secret: "values of Secrets are never written into Git",
  rights:
    "RBAC and admission webhooks control access and are excluded by default: set reports.pullRequest.includeRights, or run lockstep adopt --include-rights",
  kustomize:
    "kustomize builds this object: change the base, the overlay, the patch or the kustomize setting that sets the value",
  rendered:
    "variables or commonMetadata change this object, and their values stay out of Git: change them or the manifest",
  generated: "the chart generates this field on each render, and its value stays out of Git",
  "no-value":
    "no single chart value was found that sets this field: change the values or the template",
  "no-values-file":
    "the stack has no unencrypted values file of its own: add one at the end of helm.valuesFiles",
  "inline-values":
    "no values file can set this field, and the values in a stack's declaration are never edited: change spec.helm.values by hand, or move them to a file in spec.helm.valuesFiles",
  declaration:
    "the HelmRelease or Application is generated, encrypted or shared with other stacks or clusters: change its values by hand",
  "shared-base":
    "other overlays or stacks use this kustomization or folder: give the stack an overlay of its own",
  "side-effects":
    "the edit would also change other fields or objects: make it by hand if you want that",
  "render-failed": "the overlay or chart could not be rendered: run lockstep validate",
  "search-limit": "the time limit for trial renders was reached: adopt the other changes first",
  masked:
    "the value is over 8 KiB, replaces a credential, or could not be checked for secrets: adopt it in your checkout",
  withheld:
    "the value is not known to be harmless: list its name in reports.safeNames if that never holds a secret",
  credential: "the value holds a credential, which stays out of Git: store it in a Secret instead",
  "values-off":
    "reports.values is false: run lockstep drift to see the value, and lockstep adopt to keep it",
  encrypted:
    "the object holds secret values: make the change by hand, in Git (with sops if the file is encrypted) or in the Secret that provides the value",
  "missing-object":
    "the object was deleted from the cluster: delete its manifest to adopt the deletion",
  ownership: "the value matches Git; only field ownership differs",
  "control-key": "the field is set by Lockstep, kubectl or the API server and is never adopted",
  "no-manifest": "the file no longer contains this object's manifest",
  "no-file": "its file is missing, is a symbolic link, or is not editable text",
  already: "the file already has this value: commit and push it",
  "git-moved":
    "a commit has changed this field too: commit the value yourself if you still want it",
  "not-in-file": "the file does not set it, so there is nothing to remove",
  "shared-anchor":
    "the value shares a YAML anchor with other fields, which would change too: edit it by hand",
  merged:
    "the value comes from a YAML merge key (<<) and cannot be removed in just one place: edit it by hand",
  tagged: "a YAML tag (such as !!str) fixes the value's type: edit it by hand",
  "unclear-path": "the field path cannot be resolved in the file: edit it by hand",
  "too-large": "the value or the file is too large or complex: edit it by hand, or split the file",
  "no-safe-edit": "the file cannot be edited without changing other values: edit it by hand",
  "same-edit": "another field of the same edit cannot be adopted: make the whole edit by hand",
  superseded: "a later edit changes the same field: commit the rest by hand if you still want it",
  "mixed-writers":
    "a program changed the object at the same moment, and may have made a part of this: commit what you want by hand",
  computed:
    "the render computes a hash in this field, and a copy in Git would go stale: change what the hash is computed from",
  rejected:
    "the API server rejects the manifest with this edit, or would store something else: write a valid one by hand",
  "closed-gate":
    "with this version in Git, a version gate could never open: commit the versions of both objects together",
  "missing-reference":
    "it refers to an object that does not exist, or that will be pruned: commit that object together with the edit",
  unproven:
    "a dry run, or the read of an object that it refers to, was denied or not answered: check the edit and commit it by hand",
  chart:
    "a Helm chart renders this stack: add the object through its values or templates, or to a stack of plain manifests",
  "not-selected":
    "the stack would not read a new file, because its path is one file or a rule excludes it: add the object to a file that it reads",
  transformed:
    "the stack would rename or change this object, as with a prefix, a namespace, labels, a patch or variables: add its manifest by hand if you want that",
  "invalid-commit":
    "the commit would be invalid with this object, as when the stack may not have its kind: add its manifest by hand, and run lockstep validate",
  "withheld-object":
    "a value of this object is not known to be harmless: run lockstep adopt with its name in your checkout, and review the file",
  "no-right":
    "Lockstep may not write this object, as when the agent's roles lack its kind: run lockstep adopt with its name in your checkout, commit, and renew the roles",
};

/** How to get back the values of a withheld edit. One sentence without a full stop. */
export function explainRecovery(edit: string, format: (code: string) => string = String): string {
  return `to get it back, run ${format(`lockstep adopt --edit ${edit}`)} in your checkout`;
}

/** `explainRecovery` for each withheld edit among these fields that Git has not got, as sentences. */
export function listRecoveries(
  fields: readonly { readonly edit?: string; readonly adopted?: true }[],
  format: (code: string) => string = markdownCode,
): readonly string[] {
  const ids = new Set(fields.flatMap(({ adopted, edit }) => (adopted ? [] : (edit ?? []))));
  return [...ids].map((id) => `${capitalize(explainRecovery(id, format))}.`);
}

/** The advice for an edit that only restores what an object was before a commit. */
export function explainUndo(commit: string, format: (code: string) => string = String): string {
  const id = shortCommit(commit);
  // A merge commit needs `-m 1`, and any other accepts it.
  return `this undoes commit ${id} for these fields; to undo the whole commit, use ${format(`git revert ${id} -m 1`)}`;
}

/**
 * Describes the open pull request, with its URL. `offered` is the number of changes that it
 * proposes.
 */
export function explainPullRequest({ number, url, offered, base }: PullRequestStatus): string {
  const changes = countText(offered, "change");
  if (base !== undefined) {
    return `pull request ${number} proposes ${changes} to ${base}, which is not the synced branch; Lockstep will not update it or open another until it is retargeted, merged or closed: ${url}`;
  }
  if (offered === 0) return `pull request ${number} lists this drift, and adopts none: ${url}`;
  return `pull request ${number} proposes adopting ${changes} into Git: ${url}`;
}

/** Describes a declined change, and when it is proposed again. */
export function explainDeclined(
  { id, path, live, manager, pullRequest, until }: DeclinedStatus,
  name: ObjectNamer,
): string {
  const value = live === null ? "removed" : valueText(live);
  const who = manager === "" ? "" : ` by ${manager}`;
  const untilText =
    until === undefined ? "" : `, or the same change is made after ${timeText(until)}`;
  return `${name(id)}: ${readablePath(path)} (${value}${who}) was declined in pull request ${pullRequest}: it is proposed again if the value changes${untilText}`;
}
