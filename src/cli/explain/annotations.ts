import { type Effect, PROTECTIONS } from "../../core/catalogue/protections/protections.ts";
import {
  CONTROL_KEYS,
  CONTROL_PREFIXES,
  RESTARTED_AT,
} from "../../core/model/base/control-keys.ts";
import type { NamedTopic, Topic } from "./topic.ts";

// `npm run docs` generates docs/reference/annotations.md from these tables, so links are relative to it.

interface Annotation {
  /** It ends with `…` if it is a prefix. */
  readonly key: string;
  /** The default is `annotation`. */
  readonly type?: "label";
  /** What carries it, if not any object. */
  readonly on?: string;
  readonly meaning: string;
}

interface Setting extends Annotation {
  readonly values: string;
  /** What holds without it. */
  readonly default: string;
}

const STATE = "the state ConfigMap";

/** The annotations that users set in manifests. */
export const GIT_ANNOTATIONS: readonly Setting[] = [
  {
    key: CONTROL_KEYS.after,
    values: "`Kind[.group]/[namespace/]name[@gate]`, comma-separated",
    default: "only inferred dependencies",
    meaning:
      "The object waits for those [targets](annotations.md#targets-of-after), and for the workloads behind a Service. The [gate](../concepts/ordering.md#gates) is `rolled-out` unless you name `lockstep`, `ready`, `exists`, `none` or a semver range.",
  },
  {
    key: CONTROL_KEYS.version,
    on: "the pod template",
    values: "a version, such as `1.4.0`",
    default: "the label `app.kubernetes.io/version`, else the image tag",
    meaning: "The workload's [version](../concepts/ordering.md#versions), which gates compare.",
  },
  {
    key: CONTROL_KEYS.stableFor,
    values: "a duration, up to `24h`",
    default: "`gates.stableFor`",
    meaning:
      "How long the workload must [stay up](../guides/bad-releases.md#make-dependents-wait) before it has rolled out.",
  },
  {
    key: CONTROL_KEYS.cleanExit,
    values: "`allowed`",
    default: "every exit is a crash",
    meaning:
      "The workload's containers exit with 0 by design, so that is no [crash](../concepts/health.md#crash-loops).",
  },
  {
    key: CONTROL_KEYS.harmless,
    values: '`"true"`',
    default: "it stops an automatic rollback",
    meaning:
      "The Job or hook changes nothing that an older version needs, so it does not [stop a rollback](../guides/rollback.md#roll-back-automatically-when-a-rollout-fails).",
  },
  {
    key: CONTROL_KEYS.mode,
    values: '`enforce`, `observe`, `create-only`, `"off"`',
    default: "the stack's `modes`, else its `mode`",
    meaning: "The object's [mode](../concepts/modes.md): whether it is written, or only compared.",
  },
  {
    key: CONTROL_KEYS.takeOver,
    values: "the name of the stack that owns the object",
    default: "another stack's object is held",
    meaning: "Moves the object to this stack. A child waits until a sibling or parent drops it.",
  },
  {
    key: CONTROL_KEYS.prune,
    values: "`disabled`",
    default: "the stack's `prune` settings",
    meaning:
      "[Keeps the object](../concepts/pruning.md#keep-an-object) when it is removed from Git.",
  },
  {
    key: CONTROL_KEYS.recreate,
    values: "`allowed`",
    default: "`apply.force`",
    meaning:
      "Deletes and [recreates the object](../concepts/pruning.md#change-an-immutable-field) to change an immutable field.",
  },
  {
    key: CONTROL_KEYS.restart,
    values: '`"on"`, `"off"`',
    default: "`secrets.watch`",
    meaning:
      "Whether the workload [restarts](../concepts/restarts.md) when a Secret or ConfigMap that it uses changes.",
  },
];

/** The labels and annotations that users set with kubectl. */
export const LIVE_ANNOTATIONS: readonly Setting[] = [
  {
    key: CONTROL_KEYS.skip,
    type: "label",
    values: "`true`",
    default: "not skipped",
    meaning: "[Stops all writes](../concepts/modes.md#skip-one-object) to the object.",
  },
  {
    key: CONTROL_KEYS.skipUntil,
    values: "an RFC 3339 time",
    default: "the skip lasts until its label is removed",
    meaning: "Ends the skip at that time.",
  },
  {
    key: CONTROL_KEYS.hotfix,
    values: "a duration and a reason, such as `2h INC-43`, or `end`",
    default: "manual edits are drift",
    meaning:
      "Starts, extends or ends a [hot-fix](../guides/incidents.md#edit-an-object-by-hand), during which manual edits stay live.",
  },
  {
    key: CONTROL_KEYS.revert,
    values: "`all`, or a field manager",
    default: "the object's mode decides",
    meaning:
      "[Reverts drift once](../concepts/modes.md#revert-on-demand), even in `observe` or `create-only` mode.",
  },
  {
    key: CONTROL_KEYS.watchedBy,
    type: "label",
    on: "a Secret or ConfigMap, live or in Git",
    values: "the value of `agent.name`, or `off`",
    default: "`secrets.watch`",
    meaning: "[Restarts](../concepts/restarts.md) the workloads that use it when it changes.",
  },
  {
    key: "lockstep.dev/retry-hooks",
    on: STATE,
    values: "any new value",
    default: "no retry is requested",
    meaning:
      "[Retries failed hooks](../guides/hooks.md#retry-a-failed-hook), like `lockstep retry`.",
  },
  {
    key: "lockstep.dev/delete-hooks",
    on: STATE,
    values: "`skip`, or the hooks' ids, comma-separated",
    default: "they run, after a confirmation if data or CRDs are kept",
    meaning:
      "Skips or confirms the [delete hooks](../guides/hooks.md#run-a-hook-when-a-child-is-removed) of a removed child.",
  },
];

/** The labels and annotations that Lockstep writes. */
export const OWN_ANNOTATIONS: readonly Annotation[] = [
  { key: CONTROL_KEYS.stack, type: "label", meaning: "The owning stack." },
  { key: CONTROL_KEYS.partOf, type: "label", meaning: "The stack's ApplySet id." },
  { key: CONTROL_KEYS.revision, meaning: "The commit that last changed the object." },
  {
    key: CONTROL_KEYS.rendered,
    meaning:
      "The digest of a manifest that depends on [inputs outside the commit](../guides/sources.md#stored-revisions).",
  },
  {
    key: CONTROL_KEYS.sourcePath,
    meaning: "The path that the object was applied from, once the stack has left its first one.",
  },
  {
    key: CONTROL_KEYS.hashInputs,
    meaning: "The inputs that a [salted hash](generated-values.md#salted-hashes) was made from.",
  },
  {
    key: CONTROL_KEYS.lastEdit,
    meaning:
      "The [person](../concepts/drift.md#name-the-person) who made the latest write. The policy of `install --record-users` sets it.",
  },
  {
    key: CONTROL_KEYS.filledBy,
    on: "a Secret or ConfigMap",
    meaning: "The programs that [filled it](../concepts/operators.md) before Git did.",
  },
  {
    key: CONTROL_KEYS.shared,
    on: "a CRD or Namespace",
    meaning:
      "Keeps a CRD that [someone else installed](../guides/helm.md#crds), or a protected Namespace.",
  },
  {
    key: "lockstep.dev/hook-run",
    on: "a hook's Job or Pod",
    meaning: "The run that it belongs to.",
  },
  {
    key: "lockstep.dev/ttl-seconds",
    on: "a Job",
    meaning: "The TTL from Git, which [Lockstep enforces](../concepts/health.md#built-in-rules).",
  },
  {
    key: `${CONTROL_PREFIXES.seen}…`,
    on: "a workload",
    meaning:
      "The baseline digest of a watched Secret or ConfigMap, after `unlabelled:` once it has lost its label.",
  },
  {
    key: `${CONTROL_PREFIXES.source}…`,
    type: "label",
    on: "a workload",
    meaning: "The uid of a watched Secret or ConfigMap.",
  },
  {
    key: `${CONTROL_PREFIXES.content}…`,
    on: "a pod template",
    meaning: "The digest that triggered the last restart, with a count if it was used before.",
  },
  {
    key: RESTARTED_AT,
    on: "a pod template",
    meaning: "The time of the last [restart by hand](../concepts/restarts.md#restart-by-hand).",
  },
  {
    key: "lockstep.dev/released",
    on: "an object that is no longer managed, only in `managedFields`",
    meaning:
      "Records that Lockstep has [stopped managing the object](../concepts/pruning.md#stop-managing-an-object).",
  },
  {
    key: "lockstep.dev/before-switch",
    on: "an object of Flux or Argo CD",
    meaning: "The values that [`lockstep switch`](../migration.md) replaced, for the way back.",
  },
  { key: "lockstep.dev/parent-of", type: "label", on: STATE, meaning: "The stack's name." },
  { key: "lockstep.dev/child-of", type: "label", on: STATE, meaning: "A child's parent." },
  {
    key: "lockstep.dev/root",
    type: "label",
    on: STATE,
    meaning: "The configured stack that a child descends from.",
  },
  {
    key: "lockstep.dev/record",
    type: "label",
    on: "a Secret",
    meaning: "Marks a [Helm record](../guides/helm.md#keep-helm-list-working) that Lockstep wrote.",
  },
  {
    key: "lockstep.dev/inputs-of",
    type: "label",
    on: "a Secret",
    meaning: "Marks a stack's input history.",
  },
  {
    key: "lockstep.dev/revisions-of",
    type: "label",
    on: "a Secret",
    meaning:
      "Marks the list of a stack's [stored revisions](../guides/sources.md#stored-revisions).",
  },
  {
    key: "lockstep.dev/revision-part-of",
    type: "label",
    on: "a Secret",
    meaning: "Marks a part of a stack's stored revisions.",
  },
  {
    key: "lockstep.dev/renew-deadline",
    on: "a Lease",
    meaning: "How long the [leader](../guides/replicas.md#takeovers) writes without renewing.",
  },
  {
    key: "lockstep.dev/controls",
    on: "a Lease",
    meaning:
      "A copy of a stack's suspension and rollback, for a [lost state](../guides/backup.md#restore-the-agent).",
  },
  { key: "lockstep.dev/signal-…", on: "a Lease", meaning: "What the replicas tell each other." },
];

const ORDER = "../concepts/ordering.md#built-in-dependencies";

/** The annotations of other tools that Lockstep follows, apart from `PROTECTIONS`. */
export const FOREIGN_ANNOTATIONS: readonly { readonly keys: string; readonly meaning: string }[] = [
  {
    keys: "config.kubernetes.io/depends-on",
    meaning: `The object [waits](${ORDER}) for the objects that it names.`,
  },
  {
    keys: "argocd.argoproj.io/sync-wave",
    meaning: `The object [waits](${ORDER}) for those of lower sync waves.`,
  },
  {
    keys: "argocd.argoproj.io/ignore-healthcheck",
    meaning:
      "With `true`, the object counts as ready once it is applied. Later sync waves and hooks still wait for it.",
  },
  {
    keys: "argocd.argoproj.io/ignore-differences",
    meaning:
      "Its `jsonPointers` name fields of the object whose edits are not drift, as in an Application's `ignoreDifferences`.",
  },
  {
    keys: "kapp.k14s.io/change-group kapp.k14s.io/change-rule",
    meaning: `A rule [orders](${ORDER}) the object before or after a group of objects.`,
  },
  {
    keys: "helm.sh/hook argocd.argoproj.io/hook",
    meaning: "Makes the object a [hook](../guides/hooks.md), and says when it runs.",
  },
  { keys: "helm.sh/hook-weight", meaning: "Hooks with a lower weight run first." },
  {
    keys: "helm.sh/hook-delete-policy argocd.argoproj.io/hook-delete-policy",
    meaning: "Says when a hook's Job or Pod is deleted.",
  },
  {
    keys: "kustomize.toolkit.fluxcd.io/substitute",
    meaning:
      "With `disabled`, no [variables](../guides/variables.md) are substituted in the object.",
  },
  {
    keys: "config.kubernetes.io/local-config",
    meaning: 'With `"true"`, the object is never applied.',
  },
];

export const PROTECTION_NAMES: Readonly<Record<Effect, string>> = {
  keep: "Do not delete",
  confirm: "Ask first",
  "create-once": "Create once",
  "hands-off": "Do not touch",
  unmanaged: "Do not manage",
  unsupported: "Unsupported",
};

function topicOf({ key, type, meaning, ...rest }: Annotation | Setting, nextStep: string): Topic {
  const setting = "values" in rest && { values: rest.values, default: rest.default };
  return { kind: type ?? "annotation", name: key, meaning, ...setting, nextStep };
}

function adviseOnLive({ key, type, on = "the live object" }: Annotation): string {
  const target = on === STATE ? "-n <agent.namespace> configmap lockstep-<stack>" : "<kind> <name>";
  const verb = type === "label" ? "label" : "annotate";
  return `Set it on ${on}: \`kubectl ${verb} --overwrite ${target} ${key}=<value>\`.`;
}

function listForeignTopics(): readonly Topic[] {
  const nextStep = "Leave it in the manifest: Lockstep follows it.";
  const protections = [...Map.groupBy(PROTECTIONS, ({ key }) => key)].map(([key, marks]) => {
    const effects = marks.map(
      ({ value, effect }) =>
        `${value ? `\`${value}\`` : "Any value"}: ${PROTECTION_NAMES[effect]}.`,
    );
    const meaning = `How ${marks[0]?.tool} protects an object. ${effects.join(" ")}`;
    const isUnsupported = marks.some(({ effect }) => effect === "unsupported");
    const advice = "Replace an unsupported value with an `ignore` rule, or edits are reverted.";
    return topicOf({ key, meaning }, isUnsupported ? advice : nextStep);
  });
  return [
    ...FOREIGN_ANNOTATIONS.flatMap(({ keys, meaning }) =>
      keys.split(" ").map((key) => topicOf({ key, meaning }, nextStep)),
    ),
    ...protections,
  ];
}

/** Every label and annotation, with and without its prefix. */
export function indexAnnotations(): readonly NamedTopic[] {
  const topics = [
    ...GIT_ANNOTATIONS.map((each) =>
      topicOf(each, `Set it in Git, in \`metadata.annotations\` of ${each.on ?? "the object"}.`),
    ),
    ...LIVE_ANNOTATIONS.map((each) => topicOf(each, adviseOnLive(each))),
    ...OWN_ANNOTATIONS.map((each) =>
      topicOf(each, `Lockstep writes it on ${each.on ?? "its objects"}. Do not set or change it.`),
    ),
    ...listForeignTopics(),
  ];
  return topics.map((topic) => {
    const key = topic.name.replace("…", "");
    const names = [key, key.slice(key.indexOf("/") + 1)].filter((each) => each !== "");
    if (key === topic.name) return { topic, names };
    return { topic, names: names.map((each) => each.slice(0, -1)), prefixes: [key] };
  });
}
