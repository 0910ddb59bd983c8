import { contentKeys } from "../../../src/adapters/digest/digests.ts";
import { readHooks } from "../../../src/core/manifests/hook-annotations.ts";
import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import { CONTROL_KEYS } from "../../../src/core/model/base/control-keys.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { valueAt } from "../../../src/core/model/object/json.ts";
import { generationOf } from "../../../src/core/model/object/live-object.ts";
import type { ObjectKey } from "../../../src/core/model/object/object-id.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import type { DeleteStep, Plan, WriteStep } from "../../../src/core/plan/model/plan.ts";
import type { DesiredState, Snapshot, StackRules } from "../../../src/core/plan/model/snapshot.ts";
import { manifestAtKey } from "../../../src/core/plan/model/snapshot.ts";
import type { StepResult } from "../../../src/core/report/status/summary.ts";
import type { RolloutStatus } from "../../../src/core/rollout/rollout-status.ts";
import type { Random } from "../../property/simulation/random.ts";
import { applyObject, editObject, patchOwners, withStatus } from "../agent/server-side-apply.ts";
import { learnOutcomes } from "./full-pass.ts";
import { manifest } from "./graph-builders.ts";
import { billing } from "./sibling-builder.ts";
import {
  appliedAt,
  desiredOf,
  digest,
  keyFrom,
  keyOf,
  NOW_MS,
  OLD,
  readingOf,
  rulesOf,
  snapshotOf,
} from "./snapshot-builder.ts";

const IDS = [
  "ConfigMap/shop/settings",
  "Secret/shop/db",
  "Deployment.apps/shop/api",
  "Deployment.apps/shop/web",
  "Job.batch/shop/migrate",
  "ValidatingWebhookConfiguration.admissionregistration.k8s.io/policy",
] as const;

const KEYS = ["a", "b"].map((letter) => contentKeys.open({ data: { k1: letter.repeat(44) } }));

const AUTOSCALER = manifest("HorizontalPodAutoscaler.autoscaling/shop/web", {
  spec: "scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }",
}).body;

const REFUSAL = { code: "invalid", message: "rejected", retry: "after-change" } as const;

type Outcome = StepResult & { readonly object?: JsonObject };

/**
 * A small stack with the features that the simulation lacks: hooks, waves, restarts, modes, skips,
 * autoscalers and other stacks.
 */
export class RandomStack {
  readonly #dice: Random;
  readonly #git = new Map<string, Manifest>();
  readonly #live = new Map<ObjectKey, JsonObject>();
  /** The rollout statuses of the other stack. The map is mutated in place, as in the agent. */
  readonly #siblingReadings = new Map<ObjectKey, RolloutStatus>();
  readonly #commits: DesiredState[] = [];
  readonly #hasWaves: boolean;
  #snapshot: Snapshot;
  #keys = KEYS[0];

  constructor(dice: Random) {
    this.#dice = dice;
    this.#hasWaves = dice.chance(0.3);
    const rules: Partial<StackRules> = {
      isPreflighted: dice.chance(0.5),
      progressDeadlineMs: 60_000,
      fights: { budget: 1, windowMs: 100_000, onBudget: "slow" },
      restarts: { ...rulesOf().restarts, watch: "all", rollAtOnce: 1, budget: 1 },
      ignore: [
        {
          kinds: ["ConfigMap"],
          names: [],
          path: "/data/x",
          manager: undefined,
          untilMs: NOW_MS + dice.int(200_000),
        },
      ],
    };
    this.#snapshot = { ...snapshotOf({ git: [], rules }), hooks: { state: "", retry: undefined } };
    for (const id of IDS) this.#git.set(id, this.#draw(id));
    this.#commit();
  }

  get live(): readonly JsonObject[] {
    return [...this.#live.values()];
  }

  observe(): Snapshot {
    const seen = Object.fromEntries(
      IDS.filter((id) => !this.#live.has(keyFrom(id))).map((id) => [
        id,
        { kind: "absent" } as const,
      ]),
    );
    const {
      observations,
      rollouts: readings,
      members,
    } = snapshotOf({ git: [], live: this.live, seen });
    const lists = new Map([
      ["Secret/shop", ""],
      ["ConfigMap/shop", ""],
    ]);
    const sources = {
      keys: this.#keys,
      reason: "",
      followed: new Map(this.#live),
      lists,
      read: new Map(),
      leftOut: 0,
    };
    return { ...this.#snapshot, observations, rollouts: readings, members, sources };
  }

  execute(plan: Plan, snapshot: Snapshot): ReadonlyMap<ObjectKey, Outcome> {
    const steps = [...plan.objects, ...plan.orphans].flatMap(({ step }) => step ?? []);
    const outcomes = new Map(steps.map((step) => [objectKey(step.ref.id), this.#write(step)]));
    const hooks = { state: plan.hookState ?? snapshot.hooks?.state ?? "", retry: undefined };
    this.#set({ history: learnOutcomes(plan, outcomes, snapshot), hooks });
    return outcomes;
  }

  changeSomething(): void {
    const dice = this.#dice;
    const id = dice.pick(IDS);
    const { nowMs, isSuspended } = this.#snapshot;
    this.#set({ nowMs: nowMs + dice.pick([0, 1, 1, 6_000, 40_000, 120_000]) });
    if (dice.chance(0.02)) this.#set({ nowMs: nowMs - 100_000 });
    if (dice.chance(isSuspended === true ? 0.5 : 0.02)) {
      this.#set({ isSuspended: isSuspended !== true });
    }
    if (dice.chance(0.6)) this.#rollOut();
    dice.pick<() => void>([
      () => undefined,
      () => this.#changeGit(id),
      () => this.#changeLive(keyFrom(id)),
      () => this.#changeSurroundings(),
    ])();
  }

  #changeGit(id: string): void {
    const dice = this.#dice;
    if (dice.chance(0.15)) {
      this.#set({
        desired: this.#commits[dice.int(this.#commits.length)] ?? this.#snapshot.desired,
      });
      return;
    }
    if (dice.chance(0.2)) this.#git.delete(id);
    else this.#git.set(id, this.#draw(id));
    this.#commit();
  }

  #changeLive(key: ObjectKey): void {
    const live = this.#live.get(key);
    const until = new Date(this.#snapshot.nowMs + 30_000).toISOString();
    const edit = key.startsWith("Deployment") ? { spec: { replicas: 7 } } : { data: { x: "9999" } };
    const patch = this.#dice.pick<JsonObject>([
      edit,
      edit,
      {
        metadata: {
          labels: { [CONTROL_KEYS.skip]: "true" },
          annotations: { [CONTROL_KEYS.skipUntil]: until },
        },
      },
      { metadata: { labels: { [CONTROL_KEYS.partOf]: billing().applySetId } } },
    ]);
    if (live === undefined || this.#dice.chance(0.15)) this.#live.delete(key);
    else this.#live.set(key, editObject(live, "kubectl-edit", patch));
  }

  #changeSurroundings(): void {
    const dice = this.#dice;
    const keys = new Set(dice.chance(0.5) ? IDS.map(keyFrom) : []);
    const user = appliedAt(
      manifest("Deployment.apps/shop/user", { after: `${IDS[2]}@lockstep` }),
      OLD,
      { rules: billing() },
    );
    dice.pick<() => unknown>([
      () =>
        this.#set({
          autoscalers: { live: dice.chance(0.5) ? [AUTOSCALER] : [], listFailed: new Map() },
        }),
      () => this.#set({ otherStacks: [billing({ keys, rollouts: this.#siblingReadings })] }),
      () =>
        this.#siblingReadings.delete(keyOf(user)) ||
        this.#siblingReadings.set(keyOf(user), readingOf(user, "cache")),
      () => {
        this.#keys = KEYS[dice.int(3)];
      },
    ])();
  }

  #rollOut(): void {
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

  #write(step: WriteStep | DeleteStep): Outcome {
    const key = objectKey(step.ref.id);
    if (this.#dice.chance(0.15)) {
      return this.#dice.pick<Outcome>([
        { kind: "skipped" },
        { kind: "conflict" },
        { kind: "refused", error: REFUSAL },
      ]);
    }
    if (!("why" in step) || step.why === "recreate") {
      this.#live.delete(key);
      return { kind: "deleted" };
    }
    const live = step.live && patchOwners(step.live, step.transfer);
    const object = applyObject(live, step.desired);
    this.#live.set(key, object);
    return { kind: "written", object };
  }

  #draw(id: string): Manifest {
    const dice = this.#dice;
    const version = dice.int(3);
    const annotations = {
      ...(this.#hasWaves
        ? {
            "argocd.argoproj.io/sync-wave": String(
              Math.max(
                1,
                IDS.findIndex((each) => each === id),
              ),
            ),
          }
        : {}),
      ...(dice.chance(0.1)
        ? { [CONTROL_KEYS.mode]: dice.pick(["observe", "create-only", "off"]) }
        : {}),
      ...(dice.chance(0.2)
        ? { [CONTROL_KEYS.after]: `${dice.pick(IDS)}@${dice.pick(["exists", "rolled-out"])}` }
        : {}),
      ...(id.startsWith("Job") && dice.chance(0.5)
        ? { "argocd.argoproj.io/hook": dice.pick(["PreSync", "PostSync"]) }
        : {}),
    };
    const bare = manifest(id, { annotations });
    const envFrom = [{ secretRef: { name: "db" } }, { configMapRef: { name: "settings" } }];
    const template = {
      spec: { containers: [{ name: "app", image: `app:1.${version}.0`, envFrom }] },
    };
    const content = id.startsWith("Deployment")
      ? { spec: { replicas: 0, template } }
      : { data: { x: `100${version}` } };
    const [hook] = readHooks(bare.body);
    return { ...bare, body: { ...bare.body, ...content }, ...(hook === undefined ? {} : { hook }) };
  }

  #commit(): void {
    const revision = digest(String(this.#commits.length)).slice(0, 40);
    const manifests = [...this.#git.keys()].toSorted().flatMap((id) => this.#git.get(id) ?? []);
    const desired = desiredOf(manifests, revision);
    const earlier = manifests.map(
      (each) => [manifestAtKey(objectKey(each.id), revision), each] as const,
    );
    this.#commits.push(desired);
    this.#set({ desired, earlier: new Map([...this.#snapshot.earlier, ...earlier]) });
  }

  #set(part: Partial<Snapshot>): void {
    this.#snapshot = { ...this.#snapshot, ...part };
  }
}
