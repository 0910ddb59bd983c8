import { REASONS } from "../../core/rollout/reasons.ts";
import { STALL_REASONS } from "../../core/rollout/stall-reasons.ts";
import type { ObjectStatus, Phase } from "../../core/state/status/status-document.ts";
import type { CodeText } from "./topic.ts";

const NOTHING = "Nothing.";

/** The reasons for a hold or a stall. */
export function listReasonTexts(): readonly (readonly [string, CodeText])[] {
  return [...Object.entries(REASONS), ...Object.entries(STALL_REASONS)];
}

/** The phases of an object. */
export const PHASE_TEXTS: Readonly<Record<Phase, CodeText>> = {
  Pending: {
    cause: "Not created yet, or its change is not sent because of a suspension or `observe` mode.",
    nextStep: "Wait, resume the stack, or change the mode.",
  },
  DelayingChanges: {
    cause: "Its change waits, usually for a dependency.",
    nextStep: "`lockstep status` says what it waits for.",
  },
  ApplyingChanges: { cause: "Applied, but not ready yet.", nextStep: "Wait." },
  Ready: { cause: "Applied and healthy.", nextStep: NOTHING },
  Stalled: {
    cause: "Failed, or without progress for `gates.progressDeadline`.",
    nextStep: "Fix the cause that `lockstep status` shows, or run `lockstep rollback`.",
  },
  Done: { cause: "A Job that has finished, or a hook that is not due.", nextStep: NOTHING },
  Skipped: {
    cause: "In `off` mode, or skipped by a label.",
    nextStep: "To have it managed, change the mode or remove the label.",
  },
  Pruning: { cause: "Reserved. Orphans are listed separately.", nextStep: NOTHING },
};

type ConditionType = ObjectStatus["conditions"][number]["type"];

/** The conditions of an object. */
export const CONDITION_TEXTS: Readonly<Record<ConditionType, CodeText>> = {
  Drifted: {
    cause: "The object differs from its last applied state.",
    nextStep: "Run `lockstep drift`. To keep the change, run `lockstep adopt`.",
  },
  Contested: {
    cause:
      "Another manager [keeps changing it](../concepts/drift.md#fights), or always writes first.",
    nextStep: "Stop that manager, or add it to `ownership.allow`.",
  },
  HealthUnknown: {
    cause:
      "It has no status, or one that says nothing about its health, and its kind has no `ready` rule.",
    nextStep: "Add a rule to `health`. It counts as ready for its stack, but opens no gate.",
  },
  HealthIgnored: {
    cause: "It is not ready, and has `argocd.argoproj.io/ignore-healthcheck`.",
    nextStep: "It counts as ready. Later sync waves and hooks still wait for it.",
  },
  Suspended: {
    cause: "Its health script reports `Suspended`.",
    nextStep: "It never stalls. Resume it if a later sync wave or hook waits for it.",
  },
  Waiting: {
    cause:
      "Says what a rollout waits for, such as a promotion or a pod that cannot be scheduled or created.",
    nextStep: "Wait, or provide what the message names.",
  },
  Unprotected: {
    cause:
      "It is held and its last applied state is unknown, for example after a force-push, so edits are not reverted.",
    nextStep: "End the hold, or push the lost commit again.",
  },
  NothingRuns: {
    cause: "It is scaled to zero, so gates use the version in its live spec.",
    nextStep: "Nothing, unless its dependents need it to run.",
  },
  VersionOverridden: {
    cause: "`unknownVersion: allow` opened a gate.",
    nextStep: "To have the versions compared, give the target a version.",
  },
  VersionSkew: {
    cause: "It runs a higher version than its `lockstep` target, as after a hot-fix.",
    nextStep: "Upgrade the target, or downgrade the dependent.",
  },
  Deferred: {
    cause: "Git's last change is not live, because it is skipped or its stack is `off`.",
    nextStep: "Remove the label or change the mode. Or make the change by hand.",
  },
  Deadlock: {
    cause:
      "Held objects wait for each other, a `lockstep` target loses its version, or an admission webhook rejects its own repair. `plan --ref` shows it, and `sync` ends.",
    nextStep: "Make the change that the message names; waiting will not help.",
  },
  ActionRequired: {
    cause:
      "Kubernetes waits for you to [delete a pod](../troubleshooting.md#a-pod-is-not-replaced) or change a claim. Or a chart's CRD was edited by hand.",
    nextStep: "Take the step in the message.",
  },
  Skipped: {
    cause: "Says who set the skip label, and until when.",
    nextStep: "Remove the label to end the skip. Manual edits are then reverted.",
  },
  SkipIgnored: {
    cause:
      "A skip label, hot-fix annotation or another tool's protection is present but has no effect.",
    nextStep: "Remove it, or change the setting that the message names.",
  },
  RevertRequested: {
    cause: "A revert was requested with `lockstep.dev/revert`, and has not happened yet.",
    nextStep: "Read the message. To withdraw the request, remove the annotation.",
  },
  NotUnderstood: {
    cause: "A Lockstep label or annotation on the live object is invalid or has no effect there.",
    nextStep: "Correct or remove it, or set it in Git.",
  },
  OtherAgent: {
    cause: "Flux or Argo CD [still manages it](../migration.md), or may still run.",
    nextStep: "Run `lockstep switch`. Do not delete the application in that tool.",
  },
  Unmarked: {
    cause: "An admission webhook removes Lockstep's labels, so the object cannot be pruned.",
    nextStep: "Let the webhook keep them, or delete the object yourself when it leaves Git.",
  },
  Hook: {
    cause: "Gives the state of a [hook](../guides/hooks.md).",
    nextStep: "If it failed, fix the cause and run `lockstep retry`.",
  },
  RestartDue: {
    cause: "A Secret or ConfigMap that it uses has changed since a pod started.",
    nextStep: "Wait, or end what holds the restart.",
  },
  RestartMissed: {
    cause: "A watched Secret or ConfigMap has lost its label, and has changed since a pod started.",
    nextStep: "Add the label `lockstep.dev/watched-by` again, or run `lockstep restart`.",
  },
  OldValue: {
    cause:
      "A Secret or ConfigMap that is [not watched](../concepts/restarts.md#changes-outside-git) has changed since a pod read it.",
    nextStep: "Run `lockstep restart`, or label the object with `lockstep.dev/watched-by`.",
  },
  RestartsSlowed: {
    cause:
      "A Secret or ConfigMap that it uses [changes too often](../concepts/restarts.md#timing).",
    nextStep: "Stop what changes it, or raise `secrets.budget`.",
  },
};
