import { parseAnnouncement } from "../../../src/core/plan/model/announcement.ts";
import { parseLogins } from "../../../src/core/state/records/stored-logins.ts";

// Data that Lockstep writes and reads back, and that anyone may edit in between: the state
// ConfigMap, the inputs Secret, the report branch and comments on pull requests.
//
// `describeParser` fuzzes a parser with damaged copies of its valid `samples`. A worst case written
// as `[start, unit, end]` repeats `unit` between `start` and `end`, up to `length` characters.

import { readEditLog } from "../../../src/agent/edits/log-text.ts";
import { parseMarker, renderMarker } from "../../../src/agent/previews/marker.ts";
import { parseInputHistory } from "../../../src/agent/source/input-history.ts";
import { decodeRelease, encodeRelease } from "../../../src/agent/source/release/helm-storage.ts";
import { parseChangeLog } from "../../../src/core/changes/log.ts";
import { readChangeLog } from "../../../src/core/changes/stored-log.ts";
import { parseWithheldEdits } from "../../../src/core/drift/disclosure/withheld-edits.ts";
import { parseReport, renderReportJson } from "../../../src/core/edits/report/json-report.ts";
import { renderReportMarkdown } from "../../../src/core/edits/report/markdown-report.ts";
import { redactEntry } from "../../../src/core/model/masking/redaction.ts";
import { parseJson } from "../../../src/core/model/object/json.ts";
import { parseNotified, serializeNotified } from "../../../src/core/notifications/notified.ts";
import { parseHotfixes, serializeHotfixes } from "../../../src/core/plan/hotfixes/records.ts";
import {
  appendRollouts,
  mergeRollouts,
  parseIndex,
} from "../../../src/core/report/history/branch-files.ts";
import { parseHookState, serializeHookState } from "../../../src/core/rollout/hooks/state.ts";
import { parseHeldDeclarations } from "../../../src/core/state/holds/held-declarations.ts";
import { parseRollback } from "../../../src/core/state/holds/stored-rollback.ts";
import {
  formatSwitchRecord,
  parseSwitchRecord,
} from "../../../src/core/state/holds/switch-record.ts";
import { parsePausedSync } from "../../../src/core/state/holds/sync-request.ts";
import { parseUpgrade } from "../../../src/core/state/holds/upgrade-record.ts";
import { parseControls } from "../../../src/core/state/objects/controls.ts";
import {
  EMPTY_STORED_STATE,
  readStoredState,
  renderStateConfigMap,
  type StoredState,
  stateConfigMapId,
} from "../../../src/core/state/objects/state-config-map.ts";
import {
  parseRollouts,
  serializeRollouts,
} from "../../../src/core/state/records/rollout-history.ts";
import { parseDataRecord, renderDataRecord } from "../../../src/core/state/records/stored-data.ts";
import { parseFailure, updateFailure } from "../../../src/core/state/records/stored-failure.ts";
import { readFights, renderFights } from "../../../src/core/state/records/stored-fights.ts";
import { readStatus, renderStatusText } from "../../../src/core/state/records/stored-status.ts";
import { parseActions } from "../../../src/core/state/status/actions.ts";
import { ROLLBACK } from "../../support/documents/incidents.ts";
import { editLogText, proposedDrift } from "../../support/documents/proposal-builder.ts";
import { driftReport } from "../../support/documents/report-builder.ts";
import {
  ago,
  blockerStatus,
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../support/documents/status-builder.ts";
import { rolloutRecords } from "../../support/rollout/records.ts";
import { describeParser, fromJson, jsonSamples, KIB } from "./harness.ts";
import { DEEP_LISTS } from "./inputs.ts";

const ID = "Deployment.apps/shop/web";
const PULL_REQUEST = { number: 7, url: "https://git.example/pulls/7" };

const WITHHELD_EDITS = JSON.stringify([
  { id: "shop-3f9a2c1b", drifts: [proposedDrift("x", { live: 5 })], isManual: true, untilMs: 1 },
]);

/** The JSON text, with deep lists in place of the live value of its first drift. */
function withDeepValue(text: string): string {
  return text.replace(/"live": ?5/, `"live":${DEEP_LISTS}`);
}

function writeState(state: StoredState): string {
  const id = stateConfigMapId("shop", "agents");
  return JSON.stringify(
    renderStateConfigMap(state, { id, stack: "shop", applySetId: "a", version: "1" }),
  );
}

describeParser<StoredState | undefined>("the state ConfigMap", {
  parse: fromJson(readStoredState),
  write: writeState,
  samples: [
    writeState({
      ...EMPTY_STORED_STATE,
      scope: { kinds: ["Secret", "Deployment.apps"], namespaces: ["shop"] },
      revision: "c0ffee",
      suspension: { since: ago(60), until: ago(-60), reason: "INC-42" },
      endedJobs: new Map([
        ["Job.batch/shop/migrate", { outcome: "failed", desiredHash: "0".repeat(16) }],
      ]),
      child: { parent: "prod", root: "prod", settings: "{}" },
      keptSecrets: ["shop/db"],
    }),
  ],
});

const STATUS = renderStatusText(
  stackStatus({
    objects: [objectStatus(ID, { phase: "Stalled", blockers: [blockerStatus("Secret/shop/db")] })],
    drift: [driftStatus(ID)],
    rollback: ROLLBACK,
  }),
);

describeParser<readonly unknown[]>("the withheld edits", {
  parse: parseWithheldEdits,
  isRejection: (edits) => edits.length === 0,
  write: (edits) => JSON.stringify(edits),
  samples: [WITHHELD_EDITS],
  worstCases: [withDeepValue(WITHHELD_EDITS)],
});

describeParser("the stored status", {
  parse: readStatus,
  write: renderStatusText,
  samples: [STATUS],
  worstCases: [withDeepValue(STATUS)],
});

const ROLLOUT = serializeRollouts(rolloutRecords(1));
const LOCATION = { path: "reports", cluster: "demo", stack: "shop" };

describeParser<ReturnType<typeof parseRollouts>>("rollouts, in the state or on the report branch", {
  parse(text) {
    const records = mergeRollouts(parseRollouts(text));
    const context = {
      location: LOCATION,
      links: { source: { url: "https://github.com/team/stack" } },
    };
    // The input is used first as the records to append, and then as the page to append to.
    appendRollouts({ number: 1, json: "", markdown: "" }, records, context);
    appendRollouts({ number: 2, json: text, markdown: text }, rolloutRecords(2), context);
    return records;
  },
  isRejection: (records) => records.length === 0,
  write: serializeRollouts,
  samples: [ROLLOUT, serializeRollouts(rolloutRecords(3))],
  worstCases: [ROLLOUT.replace(":00.000Z", ":60.000Z"), DEEP_LISTS],
  soakCases: [
    ["", "\n"],
    ["", "{}\n"],
  ],
});

describeParser("the index of the history", {
  parse: parseIndex,
  isRejection: (page) => page === 1,
  samples: ['{"lastPage":12}', '{"lastPage":12,"other":[1,2]}'],
});

const REPORT = renderReportJson(driftReport());

describeParser<ReturnType<typeof parseReport>>("the drift report on the report branch", {
  parse(text) {
    const report = parseReport(parseJson(text));
    if (report) renderReportMarkdown({ ...report, entries: report.entries.map(redactEntry) }, "");
    return report;
  },
  write: renderReportJson,
  samples: [REPORT],
  worstCases: [withDeepValue(REPORT)],
});

const EDITS = editLogText({
  proposals: ["a", "b"].map((name) => ({
    drifts: [proposedDrift(name), proposedDrift(`${name}2`)],
    state: "open",
    foundAtMs: 1,
    pullRequest: 7,
    isOffered: true,
    outcome: "pending",
  })),
  others: [
    driftStatus(ID),
    driftStatus("Secret/shop/db", { path: '/a/[="b"]', live: { token: "x" } }),
  ].map((entry) => ({ entries: [entry], state: "reverted", foundAtMs: 1 })),
});

describeParser("the log of edits", {
  parse: readEditLog,
  isRejection: ({ proposals, others }) => proposals.length + others.length === 0,
  write: editLogText,
  samples: [EDITS],
  length: 100_000,
  worstCases: [withDeepValue(EDITS), DEEP_LISTS],
});

const CHANGES = JSON.stringify(readChangeLog(undefined, rolloutRecords(3), undefined));

describeParser("the log of changes", {
  parse: parseChangeLog,
  isRejection: (log) => log === undefined,
  write: (log) => JSON.stringify(log),
  samples: [CHANGES],
  length: 100_000,
  worstCases: [DEEP_LISTS],
});

const FIGHT = {
  managers: ["hpa"],
  count: 3,
  firstMs: 1,
  lastMs: 2,
  recentMs: [1, 2],
  slowed: 1,
  hasSpent: true,
  isNeverStopped: false,
  isTaken: true,
};

describeParser("fights", {
  parse: readFights,
  isRejection: ({ size }) => size === 0,
  write: renderFights,
  samples: jsonSamples([{ id: ID, whole: FIGHT, paths: [["/spec/replicas", FIGHT]] }]),
  worstCases: [DEEP_LISTS],
});

describeParser("a rollback", {
  parse: parseRollback,
  write: JSON.stringify,
  samples: jsonSamples({
    ...ROLLBACK,
    toInputs: "a",
    seen: { commit: "b", baseline: { inputs: "c", declared: "d" } },
  }),
});

describeParser("the copy of a suspension and rollback", {
  parse: parseControls,
  write: (controls) => JSON.stringify({ ...controls, rollback: JSON.stringify(controls.rollback) }),
  samples: jsonSamples({
    suspension: { reason: "INC-1", until: "", since: "2026-01-01T00:00:00Z" },
    rollback: JSON.stringify(ROLLBACK),
    keptRollbacks: ["2026-01-01T00:00:00Z"],
  }),
});

describeParser("held declarations", {
  // Empty text stands for no record.
  parse: (text) => parseHeldDeclarations(text) ?? { commit: "" },
  acceptsAll: true,
  write: JSON.stringify,
  samples: jsonSamples({ commit: "a", inputs: "b", unapproved: ["web"], followsTool: true }),
});

describeParser("the record of a switch", {
  parse: parseSwitchRecord,
  acceptsAll: true,
  write: formatSwitchRecord,
  samples: ["prod=tool,web=lockstep"],
});

describeParser("an upgrade of the agent", {
  parse: parseUpgrade,
  isRejection: ({ from, hold }) => (from ?? hold) === undefined,
  write: JSON.stringify,
  samples: jsonSamples({
    from: "a",
    hold: { commit: "b", only: [ID], released: [ID], refused: [], done: [ID], differing: [] },
  }),
});

describeParser("the repositories that a tenant keeps credentials for", {
  parse: parseLogins,
  write: JSON.stringify,
  samples: jsonSamples({ at: "a", repositories: ["https://git.example/base"] }),
});

describeParser("a failed rollout", {
  parse: parseFailure,
  isRejection: ({ failure }) => failure === undefined,
  write: (failure) => updateFailure("", failure),
  samples: jsonSamples({
    failure: {
      ...rolloutRecords(1)[0],
      stalled: [{ id: ID, reason: "a", message: "b" }],
      newData: [],
    },
    revert: {
      branch: "revert",
      commits: ["a"],
      stacks: ["shop"],
      settled: [],
      pullRequest: PULL_REQUEST,
    },
  }),
});

describeParser("an announcement", {
  parse: parseAnnouncement,
  isRejection: (announcement) => announcement === undefined,
  samples: jsonSamples({
    id: ID,
    version: "2.0.0",
    lowers: true,
    targets: [{ id: ID, compare: "minor" }],
  }),
});

describeParser("hot-fixes", {
  parse: parseHotfixes,
  isRejection: ({ records }) => records.length === 0,
  write: serializeHotfixes,
  samples: jsonSamples({
    records: [
      {
        id: ID,
        reason: "INC-43",
        sinceMs: 1,
        untilMs: 2,
        pullRequest: PULL_REQUEST,
        end: { atMs: 2, why: "ended" },
      },
    ],
    requests: [["a", ago(1)]],
  }),
});

describeParser("a paused sync", {
  parse: parsePausedSync,
  isRejection: (paused) => paused === undefined,
  write: (paused) => JSON.stringify(paused),
  samples: jsonSamples({
    request: { requestedSync: "a", requestedPrune: "a", approvedContent: ["shop=b"] },
    stacks: ["shop"],
  }),
});

describeParser("the volumes of a stack", {
  parse: parseDataRecord,
  isRejection: ({ uses }) => uses.size === 0,
  write: (record) => renderDataRecord(record) ?? "",
  samples: jsonSamples({
    uses: { [ID]: { state: "used", images: ["postgres"], claims: [["data-db-0", "pvc-1"]] } },
    confirmations: ["a"],
  }),
});

describeParser("the actions of users", {
  parse: parseActions,
  write: (actions) => JSON.stringify(actions),
  samples: jsonSamples([
    { verb: "hotfix", user: "a", reason: "b", object: ID, end: true, at: ago(1) },
  ]),
});

describeParser("what was notified", {
  parse: (text) => {
    const notified = parseNotified(text);
    return notified && (serializeNotified(notified) || undefined);
  },
  write: (text) => text,
  samples: jsonSamples({
    count: 2,
    rolledOut: { commit: "a", rollout: 1 },
    findings: ["b"],
    outage: { sinceMs: 1 },
    hotfixes: [{ id: ID, since: ago(1) }],
  }),
});

describeParser("hook runs", {
  parse: parseHookState,
  write: serializeHookState,
  samples: [
    "install a1 b2 100,200 resetting\nJob.batch/shop/migrate complete c3 d4 300 isSkipped",
    "upgrade a1 b2\nJob.batch/shop/migrate failed c3 d4 300 exit=migrate-x7,main,137,OOMKilled",
    "upgrade a1 b2\npause apply 100 200 Deployment.apps/shop/web ConfigMap/shop/app",
  ],
  worstCases: [["install a b ", "1"]],
});

const INPUTS = JSON.stringify([
  {
    helm: { releaseName: "shop", valuesFiles: ["values.yaml"], values: { live: 5, list: ["a"] } },
    variables: { values: { A: "b" }, secretNames: ["A"] },
    release: {
      revision: 2,
      key: "k",
      lookups: [
        {
          apiVersion: "v1",
          kind: "Secret",
          namespace: "shop",
          name: "db",
          objects: [{ data: {} }],
        },
      ],
    },
  },
]);

describeParser("the inputs Secret", {
  parse: parseInputHistory,
  isRejection: ({ length }) => length === 0,
  write: JSON.stringify,
  samples: [INPUTS],
  worstCases: [withDeepValue(INPUTS)],
});

describeParser("the marker in a pull request's comment", {
  parse: parseMarker,
  isRejection: ({ fingerprint }) => fingerprint === undefined,
  write: (marker) => renderMarker("lockstep/demo/shop", marker),
  samples: [
    "<!-- lockstep/demo/shop a1b2 state=success&description=No+changes&path=apps%2Fweb -->\nNo changes.",
  ],
  length: 256 * KIB,
  worstCases: [
    ["<!-- a b ", "path=a&", " -->"],
    ["<!-- a b ", "-->"],
  ],
});

describeParser("decodeRelease", {
  parse: (release) => decodeRelease({ secret: { data: { release } } }),
  samples: [await encodeRelease({ name: "db", version: 3, manifest: "kind: Secret\n" })],
  write: encodeRelease,
});
