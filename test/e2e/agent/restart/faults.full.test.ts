import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { idOf, isTerminating, uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { addressIn, deployment, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { contentDigest } from "../../../support/plan/content-digest.ts";
import {
  fromSecret,
  openInSync,
  podWithEnv,
  secret,
  setData,
} from "../../../support/plan/restart-fixture.ts";
import { type WatchedTemplates, watchTemplates } from "../../../support/rollout/template-watch.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows, suiteSize } from "../../../support/runner/soak.ts";
import { hasCaughtUp } from "../../../support/stack/has-caught-up.ts";
import {
  Killed,
  type NumberedRequests,
  numberRequests,
} from "../../../support/stack/number-requests.ts";
import {
  openTestStack,
  type RegisterCleanup,
  type TestStack,
} from "../../../support/stack/test-stack.ts";
import { type MovableClock, movableClock } from "../../../support/time/movable-clock.ts";

/**
 * `secrets.budget` limits the rate of restarts. It is high here, so that it does not delay these
 * frequent ones.
 */
const CONFIG = ["secrets: { window: 300ms, budget: 100 }"];
const CONTENT_PREFIX = "lockstep.dev/content-";

/** A safety limit, far above the number of requests in one restart. */
const REQUESTS_MAX = 60;

/**
 * A fault is injected at every STRIDE-th request. The default run starts at an offset that depends
 * on the fault.
 */
const STRIDE = suiteSize({ sample: 6, soak: 1 });

const LIVE_EDIT = "a person changes a Secret";
const COMMIT = "a commit changes a Secret and its consumers";

interface Fault {
  readonly what: string;
  /** Runs in place of the intercepted request. Calling `send` sends the original request. */
  readonly inject: (state: TestState, send: () => Promise<unknown>) => Promise<void>;
  /** The most pod templates that one change may cause. */
  readonly templatesMax: number;
  /** The change that the default run combines this fault with. The soak run has all combinations. */
  readonly sampledWith?: string;
}

const FAULTS: readonly Fault[] = [
  {
    what: "does not reach the server",
    inject: async () => throwClusterError("unreachable"),
    templatesMax: 1,
  },
  {
    what: "loses its response",
    sampledWith: LIVE_EDIT,
    async inject(_state, send) {
      await send();
      throwClusterError("unreachable");
    },
    templatesMax: 1,
  },
  { what: "gets a conflict", inject: async () => throwClusterError("conflict"), templatesMax: 1 },
  {
    what: "is not sent, because the agent is killed",
    inject: async ({ requests }) => kill(requests),
    templatesMax: 1,
  },
  {
    what: "is the last one before the agent is killed",
    sampledWith: COMMIT,
    async inject({ requests }, send) {
      await send();
      kill(requests);
    },
    templatesMax: 1,
  },
  {
    what: "is preceded by another change of the Secret",
    inject: async (state) => state.change(),
    templatesMax: 2,
  },
];

function throwClusterError(code: "unreachable" | "conflict"): never {
  throw new ClusterError(code, "injected by the test");
}

function kill(requests: NumberedRequests): never {
  requests.kill();
  throw new Killed();
}

/** The state of one test. Its stack is reopened whenever the agent is killed. */
interface TestState {
  readonly registerCleanup: RegisterCleanup;
  readonly clock: MovableClock;
  readonly templates: WatchedTemplates;
  stack: TestStack;
  requests: NumberedRequests;
  contentVersion: number;
  /** The uids of the pods that had started before the last change. */
  podsAtChange: ReadonlySet<string>;
  /** Gives the Secret a content that it has never had. */
  change(): Promise<void>;
}

/** A way to change the Secret `db`, which restarts the workloads `web` and `api`. */
interface ChangeCase {
  readonly what: string;
  readonly manifests: (value: number) => readonly JsonObject[];
  readonly change: (stack: TestStack, value: number) => Promise<void>;
  readonly outsideGit: readonly JsonObject[];
}

function web(name: string, tag: number): JsonObject {
  const pod = podWithEnv(fromSecret("db"));
  return deployment(name, {
    pod: {
      ...pod,
      containers: [{ name: "web", image: `web:1.0.${tag}`, envFrom: [fromSecret("db")] }],
    },
  });
}

const CHANGE_CASES: readonly ChangeCase[] = [
  {
    what: LIVE_EDIT,
    manifests: () => [web("web", 0), web("api", 0)],
    outsideGit: [secret("db", { a: "0" })],
    change: async (stack, value) => setData(stack, "db", { a: `${value}` }),
  },
  {
    what: COMMIT,
    manifests: (value) => [secret("db", { a: `${value}` }), web("web", value), web("api", value)],
    outsideGit: [],
    async change(stack, value) {
      const { manifests } = CHANGE_CASES[1] ?? { manifests: () => [] };
      await stack.commit(manifestFiles(...manifests(value)));
    },
  },
];

const CASES = CHANGE_CASES.flatMap((changeCase) =>
  FAULTS.map((fault) => [changeCase.what, fault.what, { changeCase, fault }] as const),
);

describeReal("a fault at each request of a restart", () => {
  describe.concurrent("run concurrently", () => {
    test.for(
      sampleRows(CASES, ([, , { changeCase, fault }]) => changeCase.what === fault.sampledWith),
    )(
      "%s, and a request %s: the pods restart once, with the latest content",
      { timeout: 240_000 },
      async ([, , { changeCase, fault }], { onTestFinished }) => {
        const state = await openTestState(changeCase, onTestFinished);
        const failures: string[] = [];
        for (
          let requestIndex = FAULTS.indexOf(fault) % STRIDE;
          requestIndex < REQUESTS_MAX;
          requestIndex += STRIDE
        ) {
          const outcome = await runWithFault(state, fault, requestIndex);
          failures.push(...outcome.failures);
          if (!outcome.wasInjected) break;
        }
        expect(failures).toEqual([]);
        // Each iteration changes the content once, so this checks that the loop did not end early.
        expect(state.contentVersion).toBeGreaterThan(5 / STRIDE);
      },
    );
  });
});

async function openTestState(
  changeCase: ChangeCase,
  registerCleanup: RegisterCleanup,
): Promise<TestState> {
  const clock = movableClock();
  const requests = numberRequests();
  const options = { config: CONFIG, clock, wrapCluster: requests.wrap, registerCleanup };
  const stack = await openInSync(changeCase.manifests(0), changeCase.outsideGit, options);
  const templates = await watchTemplates(stack.namespace, registerCleanup);
  const state: TestState = {
    registerCleanup,
    clock,
    templates,
    stack,
    requests,
    contentVersion: 0,
    podsAtChange: new Set(),
    async change() {
      const started = (await listPods(state)).filter(({ isRunning }) => isRunning);
      state.podsAtChange = new Set(started.map(({ uid }) => uid));
      state.contentVersion += 1;
      await changeCase.change(state.stack, state.contentVersion);
    },
  };
  await untilSettled(state);
  return state;
}

async function runWithFault(
  state: TestState,
  { inject, templatesMax }: Fault,
  requestIndex: number,
): Promise<{ readonly wasInjected: boolean; readonly failures: readonly string[] }> {
  const before = await countTemplates(state);
  await state.change();
  const { requests } = state;
  requests.arm(requestIndex, async (send) => inject(state, send));
  await untilSettled(state);
  const after = await countTemplates(state);
  const wanted = await expectedDigest(state.stack);
  const failures = await Promise.all(
    ["web", "api"].map(async (name) => {
      const count = (after.get(name) ?? 0) - (before.get(name) ?? 0);
      const isCountInRange = count >= 1 && count <= templatesMax;
      const hasWanted = await runsContent(state, name, wanted);
      return [
        ...(isCountInRange ? [] : [`request ${requestIndex}: ${name} got ${count} pod templates`]),
        ...(hasWanted ? [] : [`request ${requestIndex}: ${name} lacks the latest content`]),
      ];
    }),
  );
  return { wasInjected: requests.hasIntercepted(), failures: failures.flat() };
}

/** Runs passes until the stack settles, and replaces the agent if it is killed. */
async function untilSettled(state: TestState): Promise<void> {
  await eventually("passes write nothing", async () => {
    try {
      const { writes } = await state.stack.pass();
      // Skips the backoff of failed requests.
      state.clock.move(5_000);
      if (!isSettled(state) || !(await hasCaughtUp(state.stack))) return undefined;
      const secondPass = await state.stack.pass();
      return isSettled(state) && secondPass.writes === writes;
    } catch (error) {
      if (!(error instanceof Killed)) throw error;
      await replaceAgent(state);
      return undefined;
    }
  });
}

function isSettled({ stack: { reconciler } }: TestState): boolean {
  // `refusals` is the status field that lists failed requests.
  const { inSync, objects, refusals } = reconciler.status;
  const isRestartDue = objects.some(({ conditions }) =>
    conditions.some(({ type }) => type === "RestartDue"),
  );
  return inSync && !isRestartDue && refusals.length === 0;
}

async function replaceAgent(state: TestState): Promise<void> {
  const { stack: killedStack, clock, registerCleanup } = state;
  await killedStack.reconciler.close();
  state.requests = numberRequests();
  const wrapCluster = state.requests.wrap;
  state.stack = await openTestStack({
    reuseFrom: killedStack,
    clock,
    config: CONFIG,
    wrapCluster,
    registerCleanup,
  });
}

async function countTemplates({
  stack,
  templates,
}: TestState): Promise<ReadonlyMap<string, number>> {
  const counts = ["web", "api"].map(async (name): Promise<readonly [string, number]> => {
    await templates.untilDelivered(await admin().get(addressIn(stack.namespace, web(name, 0))));
    return [name, templates.count(name)];
  });
  return new Map(await Promise.all(counts));
}

async function expectedDigest({ namespace, agentNamespace }: TestStack): Promise<string> {
  const db: ObjectAddress = { apiVersion: "v1", kind: "Secret", namespace, name: "db" };
  const keysSecret = { ...db, namespace: agentNamespace, name: "lockstep-digest-keys" };
  return contentDigest(keysSecret, await admin().get(db));
}

/** Whether the template has the digest, or all pods started after the last change and so have read it. */
async function runsContent(state: TestState, name: string, digest: string): Promise<boolean> {
  const live = await admin().get(addressIn(state.stack.namespace, web(name, 0)));
  const annotations = objectAt(live, "spec", "template", "metadata", "annotations") ?? {};
  const digests = Object.entries(annotations).filter(([key]) => key.startsWith(CONTENT_PREFIX));
  if (digests.length === 1 && digests[0]?.[1] === digest) return true;
  const own = (await listPods(state)).filter((pod) => pod.name.startsWith(`${name}-`));
  return own.length > 0 && own.every(({ uid }) => !state.podsAtChange.has(uid));
}

async function listPods({ stack: { namespace } }: TestState) {
  const pods = await admin().list({ apiVersion: "v1", kind: "Pod", namespace });
  return pods.flatMap((pod) =>
    isTerminating(pod)
      ? []
      : {
          name: idOf(pod).name,
          uid: uidOf(pod),
          isRunning: textAt(pod, "status", "phase") === "Running",
        },
  );
}
