import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse, stringify } from "yaml";
import { programPath } from "../../support/real/programs.ts";
import { MONITORING_FOLDER } from "../../support/real/prometheus.ts";

const RULES = join(MONITORING_FOLDER, "alerts.yaml");
/** The metrics of a healthy leader. */
const LEADER = {
  stack_lease_held: 1,
  stack_in_sync: 1,
  stack_suspended: 0,
  stack_on_hold: 0,
  stack_fetch_failing: 0,
  stack_commit_rejected: 0,
};

/**
 * The stale metrics of a former leader, which must raise no alert. A key is `<metric> <labels>`,
 * without the `lockstep_` prefix.
 */
const STANDBY = {
  stack_lease_held: 0,
  stack_in_sync: 0,
  'objects phase="Stalled"': 1,
  'contested_reverts object="old"': 5,
};

/**
 * Columns: the alert, the minutes after which it fires, and the leader's metrics that trigger it.
 * `undefined` means that there are no metrics at all.
 */
const CASES = [
  ["LockstepDown", 5, undefined],
  ["LockstepNoLeader", 5, { stack_lease_held: 0 }],
  ["LockstepPassStuck", 5, { pass_age_seconds: 700 }],
  ["LockstepFetchFailing", 10, { stack_fetch_failing: 1 }],
  ["LockstepCommitRejected", 5, { stack_commit_rejected: 1 }],
  ["LockstepOutOfSync", 30, { stack_in_sync: 0 }],
  ["LockstepStalled", 5, { 'objects phase="Stalled"': 2 }],
  ["LockstepFight", 15, { 'contested_reverts object="web",path="/a",manager="m"': 5 }],
  ["LockstepRolledBack", 5, { stack_rolled_back: 1, stack_on_hold: 1, stack_in_sync: 0 }],
  // LockstepOutOfSync also has a delay of 30 minutes, so this case checks that it stays silent
  // while `stack_on_hold` is set.
  ["LockstepHotfix", 30, { stack_hotfixes: 2, stack_on_hold: 1, stack_in_sync: 0 }],
  ["LockstepSuspended", 1440, { stack_suspended: 1, stack_in_sync: 0 }],
] as const;

function seriesOf(instance: string, values: object, minutes: number): object[] {
  return Object.entries(values).map(([key, value]) => {
    const [name, labels = ""] = key.split(" ");
    return {
      series: `lockstep_${name}{stack="shop",instance="${instance}",${labels}}`,
      // In promtool notation, `v+0xn` repeats the value v for n more samples.
      values: `${value}+0x${minutes}`,
    };
  });
}

test("every shipped alert has a case", () => {
  const [{ rules }] = parse(readFileSync(RULES, "utf8")).groups;
  expect(rules.map(({ alert }) => alert)).toEqual(CASES.map(([name]) => name));
});

test("under promtool, each alert fires alone, and not a minute early", () => {
  const expr = 'count by (alertname) (ALERTS{alertstate="firing"})';
  const tests = CASES.map(([name, minutes, values]) => ({
    name,
    interval: "1m",
    input_series:
      values === undefined
        ? []
        : [...seriesOf("a", { ...LEADER, ...values }, minutes), ...seriesOf("b", STANDBY, minutes)],
    promql_expr_test: [
      { expr, eval_time: `${minutes - 1}m`, exp_samples: [] },
      {
        expr,
        eval_time: `${minutes}m`,
        exp_samples: [{ labels: `{alertname="${name}"}`, value: 1 }],
      },
    ],
  }));
  const folder = mkdtempSync(join(tmpdir(), "lockstep-alerts-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "tests.yaml");
  writeFileSync(file, stringify({ rule_files: [RULES], tests }));
  const { status, stderr } = spawnSync(programPath("promtool"), ["test", "rules", file], {
    encoding: "utf8",
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
});
