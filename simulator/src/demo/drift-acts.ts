import type { Line } from "../../../src/cli/terminal/line.ts";
import { reportPaths } from "../../../src/core/edits/report/plan.ts";
import { isJsonEqual, type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import type { ObjectRef } from "../../../src/core/model/object/object-id.ts";
import { type DemoContext, narrateUntil, SHOP_STACK } from "./context.ts";

const EDIT_MANAGER = "kubectl-edit";

const EDIT_INTRO = [
  "A user bypasses Git and edits the live web Deployment, changing the image and adding an environment variable.",
];

const EDIT_LINES: readonly Line[] = [
  ["image: registry.example/shop-web:hotfix"],
  ["env:   LOG_LEVEL=debug", { text: "    (env is not set in Git)", tone: "faint" }],
];

const EDIT_PATCH: JsonObject = {
  spec: {
    template: {
      spec: {
        containers: [
          {
            name: "web",
            image: "registry.example/shop-web:hotfix",
            env: [{ name: "LOG_LEVEL", value: "debug" }],
          },
        ],
      },
    },
  },
};

/** Act 4 of the demo: a manual edit of a live object is reverted. */
export async function runManualEdit(demo: DemoContext): Promise<undefined> {
  const { narrator, feed } = demo;
  await narrator.printParagraphs(EDIT_INTRO);
  narrator.printCommand("kubectl -n shop edit deployment web");
  narrator.printLines(EDIT_LINES);
  narrator.resetClock();
  const statusBeforeEdit = feed.current();
  const tookMs = await patchAndWaitForRevert(demo, { manager: EDIT_MANAGER, patch: EDIT_PATCH });
  await feed.until(({ drift }) => drift.some(({ manager }) => manager === EDIT_MANAGER));
  await narrateUntil(demo, statusBeforeEdit, ({ inSync }) => inSync);
  await narrator.printParagraphs([
    `${tookMs} ms after the edit, the Deployment matched Git again. The added variable is gone too, which a plain “kubectl apply” would have kept. The agent also commits a drift report to a separate branch. Who changed what, and when, comes from the object's managedFields:`,
  ]);
  const { command, text } = await waitForReport(demo, EDIT_MANAGER);
  narrator.printCommand(command);
  narrator.printQuote(excerptReport(text));
  await narrator.printParagraphs([
    "To keep such a change, commit it to the repository. It then rolls out in dependency order, like any other.",
  ]);
  return undefined;
}

const SCALER_MANAGER = "night-scaler";
const WRITE_COUNT = 6;
/**
 * The pause between two writes of the simulated controller. It is about the time that a real controller
 * takes to react to a revert.
 */
const WRITE_INTERVAL_MS = 400;

const FIGHT_INTRO = [
  `This time another controller, ${SCALER_MANAGER}, makes the change. Git specifies three replicas of web, but the controller sets one, and does so again after every revert:`,
];

const FIGHT_SUMMARY = [
  "The first five writes were reverted immediately. After that, Lockstep treats it as a fight and backs off (2 seconds in this demo; normally 1, 2, then every 5 minutes), so that two controllers do not overload the API server. The object is marked Contested, and the report names the field manager:",
];

/**
 * Act 5 of the demo: another controller keeps writing the same field, until Lockstep detects a
 * fight and backs off.
 */
export async function runFight(demo: DemoContext): Promise<undefined> {
  const { narrator, feed, pause } = demo;
  await narrator.printParagraphs(FIGHT_INTRO);
  narrator.resetClock();
  for (let count = 1; count <= WRITE_COUNT; count += 1) {
    const tookMs = await patchAndWaitForRevert(demo, {
      manager: SCALER_MANAGER,
      patch: { spec: { replicas: 1 } },
    });
    narrator.printEvents([
      {
        label: "drift",
        tone: "bad",
        text: `${SCALER_MANAGER} sets replicas to 1; reverted to 3 after ${tookMs} ms`,
      },
    ]);
    await pause(WRITE_INTERVAL_MS);
  }
  narrator.printLines([]);
  await narrator.printParagraphs(FIGHT_SUMMARY);
  const { command, text } = await waitForReport(demo, SCALER_MANAGER);
  narrator.printCommand(command);
  narrator.printQuote(linesForManager(SCALER_MANAGER, text).join("\n"));
  await feed.until(({ inSync }) => inSync);
  return undefined;
}

/**
 * How often to check for the revert. The revert time that the demo prints is too high by at most this
 * much.
 */
const POLL_MS = 5;

/**
 * Patches the Deployment `web` as another field manager, and waits until its spec is reverted.
 *
 * @returns the milliseconds from the patch's response to the revert.
 */
async function patchAndWaitForRevert(
  demo: DemoContext,
  write: { readonly manager: string; readonly patch: JsonObject },
): Promise<number> {
  const { environment, kubeconfig, now, pause } = demo;
  const originalSpec = await readWebSpec(demo);
  await environment.patchAs({ ...write, kubeconfig, target: WEB_API_PATH });
  const writtenAtMs = now();
  while (!isJsonEqual(await readWebSpec(demo), originalSpec)) {
    await pause(POLL_MS);
  }
  return now() - writtenAtMs;
}

/** The object that the demo edits, as the parts of its API path. */
const WEB_API_PATH = {
  group: "apps",
  version: "v1",
  plural: "deployments",
  namespace: "shop",
  name: "web",
} as const;

const WEB_DEPLOYMENT_REF: ObjectRef = {
  id: { group: "apps", kind: "Deployment", namespace: "shop", name: "web" },
  apiVersion: "apps/v1",
};

/** The live spec of the Deployment `web`, or `undefined` if it does not exist. */
async function readWebSpec({ agent }: DemoContext): Promise<JsonObject | undefined> {
  const observed = await agent.stackOf(SHOP_STACK).setup.ports.cluster.read(WEB_DEPLOYMENT_REF);
  return observed.kind === "present" ? objectAt(observed.object, "spec") : undefined;
}

/** How often to read the report branch. */
const REPORT_POLL_MS = 50;

/** The Markdown report at the tip of the report branch, and the command that prints it. */
interface DriftReportFile {
  readonly command: string;
  readonly text: string;
}

/**
 * Polls the report branch until the drift report names `manager`. It has no time limit of its own, and
 * relies on the one that `runner.ts` sets for each act.
 */
async function waitForReport(demo: DemoContext, manager: string): Promise<DriftReportFile> {
  const { config, clusterName, ports } = demo.agent.stackOf(SHOP_STACK).setup;
  const { branch, path } = config.reports;
  const { markdown: reportPath } = reportPaths({ path, cluster: clusterName, stack: config.name });
  for (;;) {
    const text = (await ports.reportBranch.readFiles([reportPath])).get(reportPath) ?? "";
    if (text.includes(manager)) return { command: `git show ${branch}:${reportPath}`, text };
    await demo.pause(REPORT_POLL_MS);
  }
}

/** The report up to its "Order" section, whose Mermaid diagram a terminal cannot draw. */
export function excerptReport(markdown: string): string {
  const [text = ""] = markdown.split("\n## Order\n");
  return text.trimEnd();
}

/** The lines of the report that name a field manager. */
export function linesForManager(manager: string, markdown: string): readonly string[] {
  return markdown.split("\n").filter((line) => line.includes(manager));
}
