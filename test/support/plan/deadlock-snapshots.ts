import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import { es, kb } from "../rollout/elastic-pair.ts";
import {
  type ManifestOptions,
  manifest,
  withElasticGroup,
  withoutElasticGroups,
} from "./graph-builders.ts";
import { planWithQueryResults, type QueryResults } from "./query-results.ts";
import { OLD_COMMIT, runningAt, type SnapshotOptions, snapshotOf } from "./snapshot-builder.ts";

export const ES = "Elasticsearch/shop/es";
export const KB = "Kibana/shop/kb";
export const NEW_CONFIG_MAP = "ConfigMap/shop/new";
/**
 * A `lockstep.dev/after` value that requires an Elasticsearch version range. The range includes the
 * version in Git, but not the live one.
 */
export const AFTER_ES_IN_RANGE = `${withElasticGroup(ES)}@9.1 - 9.3`;

export function configMapManifest(name: string, options: ManifestOptions = {}): Manifest {
  return manifest(`ConfigMap/shop/${name}`, { extraFields: "data: {x: '1'}", ...options });
}

interface DeadlockOverrides {
  readonly kb?: ManifestOptions;
  readonly newConfigMap?: ManifestOptions;
  readonly extraManifests?: readonly Manifest[];
}

/**
 * A deadlock. A commit downgrades Elasticsearch, which must wait for Kibana's downgrade. Kibana
 * depends on a new object, which needs Elasticsearch in a range below its running version.
 */
export function deadlockSnapshot(
  overrides: DeadlockOverrides = {},
  snapshot: Partial<SnapshotOptions> = {},
): SnapshotOptions {
  return {
    git: [
      es("9.1.0"),
      kb("9.1.0", { after: NEW_CONFIG_MAP, ...overrides.kb }),
      configMapManifest("new", { after: AFTER_ES_IN_RANGE, ...overrides.newConfigMap }),
      ...(overrides.extraManifests ?? []),
    ],
    before: [es("9.4.0"), kb("9.4.0"), configMapManifest("old")],
    live: RUNNING,
    absent: [NEW_CONFIG_MAP],
    ...snapshot,
  };
}

export const RUNNING_ES = runningAt(es("9.4.0"), OLD_COMMIT, "9.4.0");
export const RUNNING_KB = runningAt(kb("9.4.0"), OLD_COMMIT, "9.4.0");
export const RUNNING = [RUNNING_ES, RUNNING_KB];

/** Another Elasticsearch, and a Kibana that refers to it. */
function secondPair(
  esVersion: string,
  kbVersion: string,
  options: ManifestOptions = {},
): readonly Manifest[] {
  const kibanaSpec = `{version: ${kbVersion}, elasticsearchRef: {name: es2}}`;
  return [
    manifest("Elasticsearch/shop/es2", { spec: `{version: ${esVersion}}`, ...options }),
    manifest("Kibana/shop/kb2", { spec: kibanaSpec }),
  ];
}

/**
 * A downgrade in which Kibana depends on `after`, which is an object of the second pair. Versions
 * are given as `[Elasticsearch, Kibana]` of that pair.
 */
function snapshotWithSecondPair(
  after: string,
  {
    oldVersions,
    newVersions,
  }: {
    readonly oldVersions: readonly [string, string];
    readonly newVersions: readonly [string, string];
  },
): SnapshotOptions {
  const before = secondPair(...oldVersions);
  return {
    git: [
      es("9.1.0"),
      kb("9.1.0", { after: withElasticGroup(after) }),
      ...secondPair(...newVersions, { after: AFTER_ES_IN_RANGE }),
    ],
    before: [es("9.4.0"), kb("9.4.0"), ...before],
    live: [
      ...RUNNING,
      ...before.map((each, index) => runningAt(each, OLD_COMMIT, oldVersions[index] ?? "")),
    ],
  };
}

/**
 * A deadlock in which Kibana depends on a second Elasticsearch that is also downgraded. The second
 * has its own Kibana, which runs 9.0.0 and has `kibanaVersion` in Git.
 */
export function withSecondDowngrade(kibanaVersion: string): SnapshotOptions {
  return snapshotWithSecondPair("Elasticsearch/shop/es2", {
    oldVersions: ["9.2.0", "9.0.0"],
    newVersions: ["9.1.0", kibanaVersion],
  });
}

/**
 * A deadlock in which Kibana depends on a second Kibana. The second one is upgraded together with a
 * second Elasticsearch, which depends on the first Elasticsearch.
 */
export function withSecondUpgrade(): SnapshotOptions {
  return snapshotWithSecondPair("Kibana/shop/kb2", {
    oldVersions: ["9.0.0", "9.0.0"],
    newVersions: ["9.2.0", "9.2.0"],
  });
}

/** The deadlock message of each object and orphan. */
export function deadlockMessages(
  snapshot: SnapshotOptions,
  queryResults: QueryResults = {},
): ReadonlyMap<string, string> {
  const { objects, orphans } = planWithQueryResults(snapshotOf(snapshot), queryResults).plan;
  const deadlocks = [
    ...objects.flatMap(({ conditions, ref }) =>
      conditions.flatMap(({ message, type }) => (type === "Deadlock" ? [{ ref, message }] : [])),
    ),
    ...orphans
      .filter(({ reason }) => reason.includes("these objects wait for each other"))
      .map(({ reason, ref }) => ({ ref, message: reason.replace(/^.*?; /, "") })),
  ];
  return new Map(
    deadlocks.map(({ ref, message }) => [
      withoutElasticGroups(objectKey(ref.id)),
      withoutElasticGroups(message),
    ]),
  );
}
