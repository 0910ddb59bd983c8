import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { StepResult } from "../../../../../src/core/plan/model/step-result.ts";
import { summarizePass } from "../../../../support/plan/full-pass.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { passResultOf, resultsOf } from "../../../../support/plan/plan-builder.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  NEW_COMMIT,
  OLD_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// In plan lines, a blocker is `<target> <reason> actual<required`. Drift is shown with its outcome
// (`open`: not reverted yet).

const DB = "Deployment.apps/shop/db";
const API = "Deployment.apps/shop/api";
const WEB = "Deployment.apps/shop/web";

function deployment(id: string, version: string, after?: string): Manifest {
  const spec = `template: {metadata: {labels: {app.kubernetes.io/version: ${version}}}}`;
  const order = after === undefined ? {} : { after: `${after}@lockstep` };
  return manifest(id, { ...order, spec });
}

/** A lockstep chain: `web` must not run a higher version than `api`, nor `api` than `db`. */
function chain(version: string): readonly [db: Manifest, api: Manifest, web: Manifest] {
  return [deployment(DB, version), deployment(API, version, DB), deployment(WEB, version, API)];
}

const git = chain("1.4.0");
const [db, api] = git;

/** A history in which all three were applied at this commit. */
function historyAppliedAt(appliedRevision: string): ReturnType<typeof historyOf> {
  return historyOf({
    [DB]: { appliedRevision },
    [API]: { appliedRevision },
    [WEB]: { appliedRevision },
  });
}

const allDeleted: SnapshotOptions = {
  git,
  absent: [DB, API, WEB],
  history: historyAppliedAt(NEW_COMMIT),
};

describe("restoring deleted objects that depend on each other", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: SnapshotOptions;
    readonly lines: readonly string[];
  }>([
    {
      title: "db is restored, and its dependents wait only for the next pass",
      snapshot: allDeleted,
      lines: [
        `apply ${DB} create: missing reverted [Pending]`,
        `would revert ${API}: missing reverted [Pending]`,
        `would revert ${WEB}: missing reverted [Pending]`,
      ],
    },
    {
      title: "once db exists, api is restored without waiting for db's pods",
      snapshot: { ...allDeleted, live: [appliedAt(db, NEW_COMMIT)], absent: [API, WEB] },
      lines: [
        `keep ${DB} [ApplyingChanges]`,
        `apply ${API} create: missing reverted [Pending]`,
        `would revert ${WEB}: missing reverted [Pending]`,
      ],
    },
    {
      title: "an existing target with too low a version holds its deleted dependent",
      snapshot: {
        ...allDeleted,
        before: chain("1.4.0"),
        live: [appliedAt(deployment(DB, "1.3.0"), NEW_COMMIT), appliedAt(api, NEW_COMMIT)],
        absent: [WEB],
        git: [deployment(DB, "1.3.0"), api, deployment(WEB, "1.4.0", DB)],
      },
      lines: [
        `keep ${DB} [ApplyingChanges]`,
        `keep ${API} [ApplyingChanges]`,
        `hold ${WEB}: ${DB} VersionBehind 1.3.0<1.4.0 + missing open [DelayingChanges]`,
      ],
    },
    {
      title: "in mode observe nothing is restored, so the dependents are held",
      snapshot: { ...allDeleted, rules: { mode: "observe" } },
      lines: [
        `would apply ${DB}: missing observed [Pending]`,
        `hold ${API}: ${DB} TargetNotApplied it has not been created yet<1.4.0 + missing observed [DelayingChanges]`,
        `hold ${WEB}: ${API} TargetNotApplied it has not been created yet<1.4.0 + missing observed [DelayingChanges]`,
      ],
    },
    {
      title: "a change from Git stays held, regardless of the revert",
      snapshot: {
        ...allDeleted,
        git: chain("1.5.0"),
        before: chain("1.4.0"),
        history: historyAppliedAt(OLD_COMMIT),
      },
      lines: [
        `apply ${DB} create: missing reverted [Pending]`,
        `would revert ${API}: ${DB} RollingOut it has yet to roll out<1.5.0 + missing reverted [DelayingChanges]`,
        `would revert ${WEB}: ${API} TargetNotApplied it has not been created yet<1.5.0 + missing reverted [DelayingChanges]`,
      ],
    },
  ])("$title", ({ snapshot, lines }) => {
    expect(planWithQueryResults(snapshotOf(snapshot)).lines).toEqual(lines);
  });

  test("a pass reports the object that it restored, and leaves the dependents to the next", () => {
    const { plan } = planWithQueryResults(snapshotOf(allDeleted));
    const results = resultsOf<StepResult>({ [DB]: { kind: "written" } });
    const { status, drift } = summarizePass(passResultOf(plan, { results }));
    expect(status.drift.map(({ id, action }) => `${id} ${action}`)).toEqual([
      `${DB} reverted`,
      `${API} open`,
      `${WEB} open`,
    ]);
    expect(drift.map(({ id }) => id)).toEqual([DB]);
    expect(status.inSync).toBe(false);
  });
});
