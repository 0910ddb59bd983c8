import { expect, test } from "vitest";
import { checkSkew } from "../../soak/judge/checks/skew.ts";
import { formatVerdict, hasFailed } from "../../soak/judge/verdict.ts";
import {
  deployment,
  messagesOf,
  OTHER,
  pod,
  RecordingBuilder,
} from "../../support/soak/recording-builder.ts";

// The Deployment `api` (the dependent) has a `lockstep` gate on `db` (the target), so it must never
// run a higher version. Times are in seconds. `OTHER` marks a request as not sent by the agent.

const [OLD, NEW] = ["1.9.0", "1.10.0"];

function running(version: string): RecordingBuilder {
  return new RecordingBuilder()
    .write(1, deployment("db", version))
    .write(2, pod("db", version), OTHER)
    .write(3, deployment("api", version))
    .write(4, pod("api", version), OTHER);
}

/** Replaces the pod of the app between the seconds 10 and 20. */
function roll(
  recording: RecordingBuilder,
  app: string,
  from: string,
  to: string,
): RecordingBuilder {
  return recording
    .write(10, deployment(app, to))
    .write(11, pod(app, to), OTHER)
    .delete(20, pod(app, from), OTHER);
}

test.each([
  [21, []],
  [19, ["shop/deployments/api: raised to 1.10.0 while pods/db-1.9.0 is at 1.9.0"]],
])(
  "an upgrade of the dependent at %d s, while the target's old pod runs until 20 s, gives the violations %j",
  (at, expected) => {
    const recording = roll(running(OLD), "db", OLD, NEW).write(at, deployment("api", NEW));
    expect(messagesOf(checkSkew(recording.end()))).toEqual(expected);
  },
);

test.each([
  [21, []],
  [19, ["shop/deployments/db: lowered to 1.9.0 while pods/api-1.10.0 is at 1.10.0"]],
])(
  "a downgrade of the target at %d s, while the dependent's newer pod runs until 20 s, gives the violations %j",
  (at, expected) => {
    const verdict = checkSkew(
      roll(running(NEW), "api", NEW, OLD).write(at, deployment("db", OLD)).end(),
    );
    expect(messagesOf(verdict)).toEqual(expected);
    expect(hasFailed(verdict)).toBe(expected.length > 0);
  },
);

test("a dependent may not be created before its target", () => {
  expect(
    messagesOf(checkSkew(new RecordingBuilder().write(1, deployment("api", OLD)).end())),
  ).toEqual(["shop/deployments/api: raised to 1.9.0 without deployments/db"]);
});

test("a pod that starts above its target's version is skew, even if its Deployment has the lower version", () => {
  expect(messagesOf(checkSkew(running(OLD).write(9, pod("api", NEW), OTHER).end()))).toEqual([
    "shop/pods/api-1.10.0: started at 1.10.0 while pods/db-1.9.0 is at 1.9.0",
  ]);
});

test("a run without a downgrade fails, because it leaves that rule untested", () => {
  expect(hasFailed(checkSkew(running(OLD).end()))).toBe(true);
});

test("a violation names the time, object, replica and audit id", () => {
  const recording = running(OLD).write(5, deployment("api", NEW), { by: "b-2" });
  expect(formatVerdict(checkSkew(recording.end())).split(/\n */)).toEqual([
    "FAILED  no version skew: 2 upgrades of a dependent, 0 downgrades of a target, 1 pod starts",
    "The run has no downgrades of a target.",
    "1970-01-01T00:00:05.000Z shop/deployments/api: raised to 1.10.0 while deployments/db is at 1.9.0 (replica b-2, audit id id-5)",
  ]);
});
