import { describe, expect, test } from "vitest";
import {
  AFTER_ES_IN_RANGE,
  configMapManifest,
  deadlockMessages,
  deadlockSnapshot,
  ES,
  KB,
  NEW_CONFIG_MAP,
  RUNNING,
  RUNNING_KB,
  withSecondDowngrade,
  withSecondUpgrade,
} from "../../../../support/plan/deadlock-snapshots.ts";
import { withElasticGroup } from "../../../../support/plan/graph-builders.ts";
import {
  appliedAt,
  OLD_COMMIT,
  runningAt,
  type SnapshotOptions,
} from "../../../../support/plan/snapshot-builder.ts";
import { es, kb } from "../../../../support/rollout/elastic-pair.ts";

const CYCLE_IDS = [NEW_CONFIG_MAP, ES, KB];

// A message lists a cycle as `A → B (gate, origin of the edge) → …`, where A waits for B.
// `9.1 - 9.3` is a gate on a version range. In the default snapshot, Elasticsearch's downgrade waits
// for Kibana's, which waits for a new ConfigMap, which needs the downgraded Elasticsearch.
describe("a deadlock is reported on each of its objects", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: SnapshotOptions;
    readonly ids?: readonly string[];
    readonly message: string;
  }>([
    {
      title: "with every gate and origin, and the edge to relax",
      snapshot: deadlockSnapshot(),
      message: `${NEW_CONFIG_MAP} → ${ES} (9.1 - 9.3, from lockstep.dev/after) → ${KB} (lockstep, from spec.elasticsearchRef) → ${NEW_CONFIG_MAP} (rolled-out, from lockstep.dev/after). In Git, remove or relax ${ES} in lockstep.dev/after of ${NEW_CONFIG_MAP}, at least until all of them are applied`,
    },
    {
      title: "with advice to relax the edge of an object that has no other blocker",
      snapshot: deadlockSnapshot(
        {
          newConfigMap: { after: `${AFTER_ES_IN_RANGE}, ConfigMap/shop/none@exists` },
        },
        { observations: { "ConfigMap/shop/none": { kind: "absent" } } },
      ),
      message: `${NEW_CONFIG_MAP} → ${ES} (9.1 - 9.3, from lockstep.dev/after) → ${KB} (lockstep, from spec.elasticsearchRef) → ${NEW_CONFIG_MAP} (rolled-out, from lockstep.dev/after). In Git, remove or relax ${NEW_CONFIG_MAP} in lockstep.dev/after of ${KB}, at least until all of them are applied`,
    },
    {
      title: "in a longer cycle, through a change of an existing object",
      snapshot: deadlockSnapshot(
        {
          kb: { after: "ConfigMap/shop/old" },
          extraManifests: [configMapManifest("old", { after: NEW_CONFIG_MAP })],
        },
        { live: [...RUNNING, appliedAt(configMapManifest("old"))] },
      ),
      ids: [...CYCLE_IDS, "ConfigMap/shop/old"],
      message: `${NEW_CONFIG_MAP} → ${ES} (9.1 - 9.3, from lockstep.dev/after) → ${KB} (lockstep, from spec.elasticsearchRef) → ConfigMap/shop/old (rolled-out, from lockstep.dev/after) → ${NEW_CONFIG_MAP} (rolled-out, from lockstep.dev/after). In Git, remove or relax ${ES} in lockstep.dev/after of ${NEW_CONFIG_MAP}, at least until all of them are applied`,
    },
    {
      title: "but not on an object that only waits behind the cycle",
      snapshot: deadlockSnapshot(
        { extraManifests: [configMapManifest("behind", { after: NEW_CONFIG_MAP })] },
        { absent: [NEW_CONFIG_MAP, "ConfigMap/shop/behind"] },
      ),
      message: `${NEW_CONFIG_MAP} → ${ES} (9.1 - 9.3, from lockstep.dev/after) → ${KB} (lockstep, from spec.elasticsearchRef) → ${NEW_CONFIG_MAP} (rolled-out, from lockstep.dev/after). In Git, remove or relax ${ES} in lockstep.dev/after of ${NEW_CONFIG_MAP}, at least until all of them are applied`,
    },
    {
      title: "through an orphan that a live object still uses",
      snapshot: deadlockSnapshot(
        {},
        {
          git: [es("9.1.0"), configMapManifest("user", { after: AFTER_ES_IN_RANGE })],
          before: [
            es("9.4.0"),
            kb("9.4.0"),
            configMapManifest("user", { after: withElasticGroup(KB) }),
          ],
          live: [...RUNNING, appliedAt(configMapManifest("user", { after: withElasticGroup(KB) }))],
          absent: [],
        },
      ),
      ids: ["ConfigMap/shop/user", ES, KB],
      message: `ConfigMap/shop/user → ${ES} (9.1 - 9.3, from lockstep.dev/after) → ${KB} (lockstep, from spec.elasticsearchRef) → ConfigMap/shop/user (its deletion). In Git, remove or relax ${ES} in lockstep.dev/after of ConfigMap/shop/user, at least until all of them are applied`,
    },
    {
      // Kibana waits for the downgrade of a second Elasticsearch, whose own Kibana stays at 9.0.0.
      title: "through a target whose other dependents cannot change",
      snapshot: withSecondDowngrade("9.0.0"),
      ids: ["Elasticsearch/shop/es2", ES, KB],
      message: `${ES} → ${KB} (lockstep, from spec.elasticsearchRef) → Elasticsearch/shop/es2 (rolled-out, from lockstep.dev/after) → ${ES} (9.1 - 9.3, from lockstep.dev/after). In Git, remove or relax Elasticsearch/shop/es2 in lockstep.dev/after of ${KB}, at least until all of them are applied`,
    },
    {
      title: "through an upgrade that waits for its own target",
      snapshot: withSecondUpgrade(),
      ids: ["Elasticsearch/shop/es2", ES, KB, "Kibana/shop/kb2"],
      message: `${ES} → ${KB} (lockstep, from spec.elasticsearchRef) → Kibana/shop/kb2 (rolled-out, from lockstep.dev/after) → Elasticsearch/shop/es2 (lockstep, from spec.elasticsearchRef) → ${ES} (9.1 - 9.3, from lockstep.dev/after). In Git, remove or relax Kibana/shop/kb2 in lockstep.dev/after of ${KB}, at least until all of them are applied`,
    },
    {
      title: "between a target and an orphan, with no edge in Git to relax",
      snapshot: deadlockSnapshot(
        {},
        {
          git: [es("9.1.0")],
          before: [es("9.4.0", { after: withElasticGroup(KB) }), kb("9.4.0")],
          live: [
            runningAt(es("9.4.0", { after: withElasticGroup(KB) }), OLD_COMMIT, "9.4.0"),
            RUNNING_KB,
          ],
          absent: [],
        },
      ),
      ids: [ES, KB],
      message: `${ES} → ${KB} (lockstep, from spec.elasticsearchRef) → ${ES} (its deletion). In Git, keep ${ES} at its running version, and downgrade it in a later commit`,
    },
  ])("$title", ({ snapshot, ids = CYCLE_IDS, message }) => {
    const text = `these objects wait for each other: ${message}`;
    expect(deadlockMessages(snapshot)).toEqual(new Map(ids.toSorted().map((id) => [id, text])));
  });
});
