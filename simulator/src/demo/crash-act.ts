import { idOf, isTerminating } from "../../../src/core/model/object/live-object.ts";
import { describeState } from "../../../src/core/report/messages/stack-state.ts";
import { assess } from "../../../src/core/state/verdict/assessment.ts";
import { type DemoContext, narrateUntil, SHOP_STACK } from "./context.ts";
import { printHistory, storedRollouts } from "./rollback-act.ts";

const COMMIT_MESSAGE = "Let web prefetch";
const NEW_LINE = "args: [--prefetch]";
const ON_FAILURE = { rollback: true, after: "0s" };
/** This many crashes in a row are a loop. */
const CRASH_COUNT = 3;
const CRASH_INTERVAL_MS = 400;

/**
 * Act 6 of the demo: a release succeeds, begins to crash, and is rolled back automatically.
 * @returns Why the act could not finish, or `undefined` if it did.
 */
export async function runLateCrash(demo: DemoContext): Promise<string | undefined> {
  const { agent, environment, feed, narrator, repository } = demo;
  await narrator.printParagraphs([
    "Some releases look fine at first. This time, Lockstep may roll back by itself:",
  ]);
  narrator.printLines([[`onFailure: { rollback: true, after: ${ON_FAILURE.after} }`]]);
  const previousShop = agent.stackOf(SHOP_STACK);
  demo.setOnFailure(ON_FAILURE);
  const statusBeforeCommit = await feed.until(
    ({ inSync }) => inSync && agent.stackOf(SHOP_STACK) !== previousShop,
  );
  const { commit } = await environment.commitEdit({
    repository,
    message: COMMIT_MESSAGE,
    edit: (_, text) => text.replace(/^( +)image: .*\/shop-web:.*\n/m, `$&$1${NEW_LINE}\n`),
  });
  narrator.resetClock();
  narrator.printCommand(`git commit -am "${COMMIT_MESSAGE}"`);
  narrator.printLines([[`shop/web.yaml  ${NEW_LINE}`]]);
  const readyStatus = await narrateUntil(demo, statusBeforeCommit, ({ inSync }) => {
    const [newest] = storedRollouts(demo);
    return inSync && newest?.commit === commit && newest.outcome === "succeeded";
  });

  await narrator.printParagraphs(["The rollout has succeeded. Then a new pod begins to crash:"]);
  const shop = agent.stackOf(SHOP_STACK);
  const pod = await findWebPod(demo);
  if (pod === undefined) return "web has no pod";
  // The last crash is not awaited, because the events that follow it must not be missed.
  for (let count = 1; count < CRASH_COUNT; count += 1) {
    await crash(demo, pod, count);
    await feed.until(({ objects }) => objects.some(({ crashes }) => crashes?.count === count));
    await demo.pause(CRASH_INTERVAL_MS);
  }
  await Promise.all([
    crash(demo, pod, CRASH_COUNT),
    narrateUntil(demo, readyStatus, () => assess(shop.status).hold === "rollback"),
  ]);
  await narrator.printParagraphs([
    `After three crashes, the pod no longer counted as ready, even while it ran. The shop is ${describeState(shop.status).text}, and the release now counts as failed:`,
  ]);
  await printHistory(demo, 8);
  return undefined;
}

async function findWebPod({ agent }: DemoContext): Promise<string | undefined> {
  const pods = await agent.stackOf(SHOP_STACK).setup.ports.cluster.list({
    apiVersion: "v1",
    kind: "Pod",
    namespace: "shop",
    name: "",
    labelSelector: "app=web",
  });
  const pod = pods.find((each) => !isTerminating(each));
  return pod && idOf(pod).name;
}

/** Makes the embedded cluster's kubelet report the pod's next crash. */
async function crash(demo: DemoContext, name: string, count: number): Promise<void> {
  const { environment, kubeconfig, narrator } = demo;
  const text = `pod ${name} exits with 1, and is ready again after restart ${count}`;
  narrator.printEvents([{ label: "crash", tone: "bad", text }]);
  await environment.patchAs({
    kubeconfig,
    manager: "demo",
    target: { group: "", version: "v1", plural: "pods", namespace: "shop", name },
    patch: { metadata: { annotations: { "simulator.lockstep.dev/crashes": String(count) } } },
  });
}
