import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { billingStack } from "../../../../support/plan/other-stack-builder.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  keyFrom,
  NEW_COMMIT,
  NOW_MS,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const settings = manifest("ConfigMap/shop/settings", { extraFields: "data: {x: '1'}" });
const manifestInGit = manifest("ConfigMap/shop/other", { extraFields: "data: {x: '1'}" });
const db = manifest("ConfigMap/shop/db", { extraFields: "data: {x: '1'}" });
const web = manifest("ConfigMap/shop/web", { after: "ConfigMap/shop/db@exists" });
const claim = manifest("PersistentVolumeClaim/shop/data");
const namespace = manifest("Namespace/shop");
const firstWave = manifest("ConfigMap/shop/first", {
  annotations: { "argocd.argoproj.io/sync-wave": "1" },
});
const secondWave = manifest("ConfigMap/shop/second", {
  annotations: { "argocd.argoproj.io/sync-wave": "2" },
});
const consumer = manifest("Deployment.apps/shop/user", {
  extraFields:
    "spec: {template: {spec: {containers: [{name: a, image: 'a:1', envFrom: [{configMapRef: {name: settings}}]}]}}}",
});
const formerConsumer = manifest("Deployment.apps/shop/user", {
  extraFields: "spec: {template: {spec: {containers: [{name: a, image: 'a:1'}]}}}",
});

function liveObjectsOf(...manifests: readonly (typeof settings)[]): readonly JsonObject[] {
  return manifests.map((each) => appliedAt(each, NEW_COMMIT));
}

function terminating(object: JsonObject, finalizers: readonly string[]): JsonObject {
  const metadata = { deletionTimestamp: "2026-01-01T00:00:00Z", finalizers };
  return { ...object, metadata: { ...objectAt(object, "metadata"), ...metadata } };
}

function annotated(object: JsonObject, annotations: JsonObject): JsonObject {
  const metadata = objectAt(object, "metadata");
  const mergedAnnotations = { ...objectAt(metadata, "annotations"), ...annotations };
  return { ...object, metadata: { ...metadata, annotations: mergedAnnotations } };
}

function orphanLines(snapshot: SnapshotOptions): readonly string[] {
  return planWithQueryResults(snapshotOf(snapshot)).lines.filter((line) =>
    line.includes("orphan "),
  );
}

const settingsLive = appliedAt(settings, NEW_COMMIT);

describe("an object that is removed from Git", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: SnapshotOptions;
    readonly lines: readonly string[];
  }>([
    {
      title: "is deleted",
      snapshot: { git: [manifestInGit], live: liveObjectsOf(manifestInGit, settings) },
      lines: ["delete orphan ConfigMap/shop/settings: removed from Git"],
    },
    {
      title: "is deleted after its dependents",
      snapshot: { git: [manifestInGit], live: liveObjectsOf(manifestInGit, db, web) },
      lines: [
        "hold orphan ConfigMap/shop/db: PrunedFirst(ConfigMap/shop/web)",
        "delete orphan ConfigMap/shop/web: removed from Git",
      ],
    },
    {
      title: "waits for a terminating dependent, whose finalizers are named",
      snapshot: {
        git: [manifestInGit],
        live: [
          ...liveObjectsOf(manifestInGit, db),
          terminating(appliedAt(web, NEW_COMMIT), ["example.com/hold"]),
        ],
      },
      lines: [
        "hold orphan ConfigMap/shop/db: PrunedFirst(ConfigMap/shop/web)",
        "prune orphan ConfigMap/shop/web: Finalizers(example.com/hold)",
      ],
    },
    {
      title: "is deleted after the orphans of later waves",
      snapshot: { git: [manifestInGit], live: liveObjectsOf(manifestInGit, firstWave, secondWave) },
      lines: [
        "hold orphan ConfigMap/shop/first: PrunedFirst(ConfigMap/shop/second)",
        "delete orphan ConfigMap/shop/second: removed from Git",
      ],
    },
    {
      title: "does not wait for a later wave that stays in Git",
      snapshot: { git: [secondWave], live: liveObjectsOf(firstWave, secondWave) },
      lines: ["delete orphan ConfigMap/shop/first: removed from Git"],
    },
    {
      title: "is held by a dependent in Git, which is named",
      snapshot: { git: [web, manifestInGit], live: liveObjectsOf(db, web, manifestInGit) },
      lines: [
        "hold orphan ConfigMap/shop/db: DependentInGit(ConfigMap/shop/web, from lockstep.dev/after)",
      ],
    },
    {
      title: "is held by a pod template in Git that refers to it",
      snapshot: { git: [consumer], live: liveObjectsOf(consumer, settings) },
      lines: [
        "hold orphan ConfigMap/shop/settings: DependentInGit(Deployment.apps/shop/user, built-in ConfigMap rule)",
      ],
    },
    {
      title: "is held until the change that drops its use is applied",
      snapshot: {
        git: [formerConsumer],
        before: [consumer],
        live: [appliedAt(consumer), settingsLive],
      },
      lines: [
        "hold orphan ConfigMap/shop/settings: LiveDependent(Deployment.apps/shop/user, built-in ConfigMap rule)",
      ],
    },
    {
      title:
        "is held until the change that drops its use has rolled out, because old pods may use it",
      snapshot: {
        git: [formerConsumer],
        live: [appliedAt(formerConsumer, NEW_COMMIT), settingsLive],
      },
      lines: ["hold orphan ConfigMap/shop/settings: UsedByRollout(Deployment.apps/shop/user)"],
    },
    {
      title: "is kept with the annotation prune: disabled",
      snapshot: {
        git: [manifestInGit],
        live: [
          ...liveObjectsOf(manifestInGit),
          annotated(settingsLive, { "lockstep.dev/prune": "disabled" }),
        ],
      },
      lines: [
        "keep orphan ConfigMap/shop/settings: annotation lockstep.dev/prune protects it from deletion",
      ],
    },
    {
      title: "is kept with another tool's prune protection",
      snapshot: {
        git: [manifestInGit],
        live: [
          ...liveObjectsOf(manifestInGit),
          annotated(settingsLive, {
            "argocd.argoproj.io/sync-options": "Replace=true, Prune=false",
          }),
        ],
      },
      lines: [
        "keep orphan ConfigMap/shop/settings: annotation argocd.argoproj.io/sync-options protects it from deletion",
      ],
    },
    {
      title: "is kept if its kind is protected",
      snapshot: { git: [manifestInGit], live: liveObjectsOf(manifestInGit, claim, namespace) },
      lines: [
        "keep orphan Namespace/shop: a Namespace is only pruned when prune.allowKinds lists Namespace",
        "keep orphan PersistentVolumeClaim/shop/data: a PersistentVolumeClaim is only pruned when prune.allowKinds lists PersistentVolumeClaim",
      ],
    },
    {
      title: "needs a confirmation if the configuration allows its protected kind",
      snapshot: {
        git: [manifestInGit],
        live: liveObjectsOf(manifestInGit, claim),
        rules: {
          prune: {
            isEnabled: true,
            objectsMax: 10,
            percentMax: 20,
            unprotected: new Set(["PersistentVolumeClaim"]),
          },
        },
      },
      lines: [
        "hold orphan PersistentVolumeClaim/shop/data: NeedsConfirmation(Held(it may hold data), AddTrailer(shop, Lockstep-Confirm-Prune), LapsesWithCommit, RunConfirm(shop, 2222222222))",
      ],
    },
    {
      title: "is kept if pruning is off",
      snapshot: {
        git: [manifestInGit],
        live: liveObjectsOf(manifestInGit, settings),
        rules: {
          prune: { isEnabled: false, objectsMax: 10, percentMax: 20, unprotected: new Set() },
        },
      },
      lines: ["keep orphan ConfigMap/shop/settings: pruning is off (prune.enabled)"],
    },
    {
      title: "is kept in mode observe",
      snapshot: {
        git: [manifestInGit],
        live: liveObjectsOf(manifestInGit, settings),
        rules: { mode: "observe" },
      },
      lines: ["keep orphan ConfigMap/shop/settings: mode observe disables pruning"],
    },
    {
      title: "is kept if it moves to another stack",
      snapshot: {
        git: [manifestInGit],
        live: liveObjectsOf(manifestInGit, settings),
        otherStacks: [billingStack({ keys: new Set([keyFrom("ConfigMap/shop/settings")]) })],
      },
      lines: ["keep orphan ConfigMap/shop/settings: it is moving to stack billing"],
    },
    {
      title: "is held while another stack's manifests are not loaded",
      snapshot: {
        git: [manifestInGit],
        live: liveObjectsOf(manifestInGit, settings),
        otherStacks: [billingStack({ keys: undefined })],
      },
      lines: ["hold orphan ConfigMap/shop/settings: MayBeMoving(billing, NotLoaded)"],
    },
    {
      title: "is held while any kind cannot be listed",
      snapshot: {
        git: [manifestInGit],
        live: liveObjectsOf(manifestInGit, settings),
        listFailed: { "Deployment.apps": "forbidden" },
      },
      lines: ["hold orphan ConfigMap/shop/settings: ListFailed(Deployment.apps, forbidden)"],
    },
    {
      title: "is held while a file does not parse, because that file may still define it",
      snapshot: {
        git: [manifestInGit],
        live: liveObjectsOf(manifestInGit, settings),
        unparsed: ["settings.yaml:1:4"],
      },
      lines: ["hold orphan ConfigMap/shop/settings: UnparsedFile(settings.yaml:1:4)"],
    },
    {
      title: "is held until the retry time of a rejected delete",
      snapshot: {
        git: [manifestInGit],
        live: liveObjectsOf(manifestInGit, settings),
        history: historyOf({
          "ConfigMap/shop/settings": {
            refused: {
              desiredHash: "delete",
              error: { code: "forbidden", message: "may not delete", retry: "after-change" },
              attempts: 1,
              retryAtMs: NOW_MS + 1,
            },
          },
        }),
      },
      lines: ["hold orphan ConfigMap/shop/settings: DeleteRefused(may not delete)"],
    },
  ])("$title", ({ snapshot, lines }) => {
    expect(orphanLines(snapshot)).toEqual(lines);
  });
});
