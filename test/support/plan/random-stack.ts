import { contentKeys } from "../../../src/adapters/digest/digests.ts";
import { readHooks } from "../../../src/core/manifests/hook-annotations.ts";
import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import { CONTROL_KEYS } from "../../../src/core/model/base/control-keys.ts";
import { type JsonObject, valueAt } from "../../../src/core/model/object/json.ts";
import { generationOf } from "../../../src/core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../src/core/model/object/object-id.ts";
import type { DeleteStep, Plan, WriteStep } from "../../../src/core/plan/model/plan.ts";
import {
  manifestAtKey,
  type Snapshot,
  type StackRules,
} from "../../../src/core/plan/model/snapshot.ts";
import type { StepResult } from "../../../src/core/plan/model/step-result.ts";
import type { DesiredState } from "../../../src/core/revisions/desired-state.ts";
import type { RolloutStatus } from "../../../src/core/rollout/rollout-status.ts";
import type { Random } from "../../property/simulation/random.ts";
import { applyJsonPatch, applyObject, editObject, withStatus } from "../agent/server-side-apply.ts";
import { historyAfterPass } from "./full-pass.ts";
import { manifest } from "./graph-builders.ts";
import { billingStack, listsOf } from "./other-stack-builder.ts";
import {
  appliedAt,
  desiredOf,
  digest,
  keyFrom,
  keyOf,
  NOW_MS,
  OLD_COMMIT,
  rolloutStatusOf,
  rulesOf,
  snapshotOf,
} from "./snapshot-builder.ts";

const OBJECT_IDS = [
  "ConfigMap/shop/settings",
  "Secret/shop/db",
  "Deployment.apps/shop/api",
  "Deployment.apps/shop/web",
  "Job.batch/shop/migrate",
  "ValidatingWebhookConfiguration.admissionregistration.k8s.io/policy",
] as const;

const DIGEST_KEY_SETS = ["a", "b"].map((letter) =>
  contentKeys.open({ data: { k1: letter.repeat(44) } }),
);

const AUTOSCALER = manifest("HorizontalPodAutoscaler.autoscaling/shop/web", {
  spec: "scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }",
}).body;

const WRITE_ERROR = { code: "invalid", message: "rejected", retry: "after-change" } as const;

type WriteResult = StepResult & { readonly object?: JsonObject };

/**
 * A small in-memory stack that changes randomly, as input for the planner. It has the features that
 * the simulation in `test/property/simulation` lacks: hooks, sync waves, restarts, modes, skip
 * labels, autoscalers and other stacks.
 */
export class RandomStack {
  readonly #random: Random;
  readonly #gitManifests = new Map<string, Manifest>();
  readonly #live = new Map<ObjectKey, JsonObject>();
  /** The rollout statuses of the other stack. The map is mutated in place, as in the agent. */
  readonly #otherStackRollouts = new Map<ObjectKey, RolloutStatus>();
  /** One for each commit, oldest first. */
  readonly #desiredStates: DesiredState[] = [];
  readonly #hasWaves: boolean;
  #snapshot: Snapshot;
  /** The HMAC keys for the digests that trigger restarts. `undefined` without their Secret. */
  #digestKeys = DIGEST_KEY_SETS[0];

  constructor(random: Random) {
    this.#random = random;
    this.#hasWaves = random.chance(0.3);
    const rules: Partial<StackRules> = {
      isPreflighted: random.chance(0.5),
      progressDeadlineMs: 60_000,
      fights: { budget: 1, windowMs: 100_000, onBudget: "slow" },
      restarts: { ...rulesOf().restarts, watch: "all", rollAtOnce: 1, budget: 1 },
      ignore: [
        {
          kinds: ["ConfigMap"],
          names: [],
          path: "/data/x",
          manager: undefined,
          untilMs: NOW_MS + random.int(200_000),
        },
      ],
    };
    this.#snapshot = { ...snapshotOf({ git: [], rules }), hooks: { state: "", retry: undefined } };
    for (const id of OBJECT_IDS) this.#gitManifests.set(id, this.#randomManifest(id));
    this.#commit();
  }

  get live(): readonly JsonObject[] {
    return [...this.#live.values()];
  }

  observe(): Snapshot {
    const absentObservations = Object.fromEntries(
      OBJECT_IDS.filter((id) => !this.#live.has(keyFrom(id))).map((id) => [
        id,
        { kind: "absent" } as const,
      ]),
    );
    const { observations, rollouts, members } = snapshotOf({
      git: [],
      live: this.live,
      observations: absentObservations,
    });
    // The error of each list, by kind and namespace. Empty means that the list succeeded.
    const sourceLists = new Map([
      ["Secret/shop", ""],
      ["ConfigMap/shop", ""],
    ]);
    const sources = {
      keys: this.#digestKeys,
      reason: "",
      watched: new Map(this.#live),
      lists: sourceLists,
      read: new Map(),
      unwatchedCount: 0,
    };
    return { ...this.#snapshot, observations, rollouts, members, sources };
  }

  execute(plan: Plan, snapshot: Snapshot): ReadonlyMap<ObjectKey, WriteResult> {
    const steps = [...plan.objects, ...plan.orphans].flatMap(({ step }) => step ?? []);
    const outcomes = new Map(steps.map((step) => [objectKey(step.ref.id), this.#write(step)]));
    const hooks = { state: plan.hookState ?? snapshot.hooks?.state ?? "", retry: undefined };
    this.#updateSnapshot({ history: historyAfterPass(plan, outcomes, snapshot), hooks });
    return outcomes;
  }

  changeSomething(): void {
    const random = this.#random;
    const id = random.pick(OBJECT_IDS);
    const { nowMs, isSuspended } = this.#snapshot;
    this.#updateSnapshot({ nowMs: nowMs + random.pick([0, 1, 1, 6_000, 40_000, 120_000]) });
    if (random.chance(0.02)) this.#updateSnapshot({ nowMs: nowMs - 100_000 });
    if (random.chance(isSuspended === true ? 0.5 : 0.02)) {
      this.#updateSnapshot({ isSuspended: isSuspended !== true });
    }
    if (random.chance(0.6)) this.#completeRollouts();
    random.pick<() => void>([
      () => undefined,
      () => this.#changeGit(id),
      () => this.#changeLive(keyFrom(id)),
      () => this.#changeSomethingOutsideStack(),
    ])();
  }

  #changeGit(id: string): void {
    const random = this.#random;
    if (random.chance(0.15)) {
      // Activates an existing commit, as a rollback does.
      this.#updateSnapshot({
        desired:
          this.#desiredStates[random.int(this.#desiredStates.length)] ?? this.#snapshot.desired,
      });
      return;
    }
    if (random.chance(0.2)) this.#gitManifests.delete(id);
    else this.#gitManifests.set(id, this.#randomManifest(id));
    this.#commit();
  }

  #changeLive(key: ObjectKey): void {
    const live = this.#live.get(key);
    const until = new Date(this.#snapshot.nowMs + 30_000).toISOString();
    const edit = key.startsWith("Deployment") ? { spec: { replicas: 7 } } : { data: { x: "9999" } };
    const patch = this.#random.pick<JsonObject>([
      edit,
      edit,
      {
        metadata: {
          labels: { [CONTROL_KEYS.skip]: "true" },
          annotations: { [CONTROL_KEYS.skipUntil]: until },
        },
      },
      { metadata: { labels: { [CONTROL_KEYS.partOf]: billingStack().applySetId } } },
    ]);
    if (live === undefined || this.#random.chance(0.15)) this.#live.delete(key);
    else this.#live.set(key, editObject(live, "kubectl-edit", patch));
  }

  #changeSomethingOutsideStack(): void {
    const random = this.#random;
    const keys = new Set(random.chance(0.5) ? OBJECT_IDS.map(keyFrom) : []);
    const dependent = appliedAt(
      manifest("Deployment.apps/shop/user", { after: `${OBJECT_IDS[2]}@lockstep` }),
      OLD_COMMIT,
      { rules: billingStack() },
    );
    random.pick<() => unknown>([
      () =>
        this.#updateSnapshot({
          autoscalers: { live: random.chance(0.5) ? [AUTOSCALER] : [], listFailed: new Map() },
        }),
      () =>
        this.#updateSnapshot({
          otherStacks: listsOf([billingStack({ keys, rollouts: this.#otherStackRollouts })]),
        }),
      // Removes the other stack's dependent if it exists, and adds it otherwise.
      () =>
        this.#otherStackRollouts.delete(keyOf(dependent)) ||
        this.#otherStackRollouts.set(keyOf(dependent), rolloutStatusOf(dependent, "cache")),
      () => {
        // Index 2 is past the end of the list, and so removes the keys.
        this.#digestKeys = DIGEST_KEY_SETS[random.int(3)];
      },
    ])();
  }

  #completeRollouts(): void {
    for (const [key, live] of this.#live) {
      const observedGeneration = generationOf(live) ?? 1;
      if (
        !/^(Deployment|Job)/.test(key) ||
        valueAt(live, "status", "observedGeneration") === observedGeneration
      ) {
        continue;
      }
      const conditions = [
        { type: key.startsWith("Job") ? "Complete" : "Available", status: "True" },
      ];
      this.#live.set(key, withStatus(live, { observedGeneration, conditions }));
    }
  }

  #write(step: WriteStep | DeleteStep): WriteResult {
    const key = objectKey(step.ref.id);
    if (this.#random.chance(0.15)) {
      return this.#random.pick<WriteResult>([
        { kind: "skipped" },
        { kind: "conflict" },
        { kind: "refused", error: WRITE_ERROR },
      ]);
    }
    // Only a delete step has no `why`.
    if (!("why" in step) || step.why === "recreate") {
      this.#live.delete(key);
      return { kind: "deleted" };
    }
    const live = step.live && applyJsonPatch(step.live, step.transfer);
    const object = applyObject(live, step.desired);
    this.#live.set(key, object);
    return { kind: "written", object };
  }

  #randomManifest(id: string): Manifest {
    const random = this.#random;
    const version = random.int(3);
    const annotations = {
      ...(this.#hasWaves
        ? {
            "argocd.argoproj.io/sync-wave": String(
              Math.max(
                1,
                OBJECT_IDS.findIndex((each) => each === id),
              ),
            ),
          }
        : {}),
      ...(random.chance(0.1)
        ? { [CONTROL_KEYS.mode]: random.pick(["observe", "create-only", "off"]) }
        : {}),
      ...(random.chance(0.2)
        ? {
            [CONTROL_KEYS.after]: `${random.pick(OBJECT_IDS)}@${random.pick(["exists", "rolled-out"])}`,
          }
        : {}),
      ...(id.startsWith("Job") && random.chance(0.5)
        ? { "argocd.argoproj.io/hook": random.pick(["PreSync", "PostSync"]) }
        : {}),
    };
    const baseManifest = manifest(id, { annotations });
    const envFrom = [{ secretRef: { name: "db" } }, { configMapRef: { name: "settings" } }];
    const template = {
      spec: { containers: [{ name: "app", image: `app:1.${version}.0`, envFrom }] },
    };
    const content = id.startsWith("Deployment")
      ? { spec: { replicas: 0, template } }
      : { data: { x: `100${version}` } };
    const [hook] = readHooks(baseManifest.body);
    return {
      ...baseManifest,
      body: { ...baseManifest.body, ...content },
      ...(hook === undefined ? {} : { hook }),
    };
  }

  #commit(): void {
    const revision = digest(String(this.#desiredStates.length)).slice(0, 40);
    const manifests = [...this.#gitManifests.keys()]
      .toSorted()
      .flatMap((id) => this.#gitManifests.get(id) ?? []);
    const desired = desiredOf(manifests, revision);
    const earlierEntries = manifests.map(
      (each) => [manifestAtKey(objectKey(each.id), revision), each] as const,
    );
    this.#desiredStates.push(desired);
    this.#updateSnapshot({
      desired,
      earlierManifests: new Map([...this.#snapshot.earlierManifests, ...earlierEntries]),
    });
  }

  #updateSnapshot(changes: Partial<Snapshot>): void {
    this.#snapshot = { ...this.#snapshot, ...changes };
  }
}
