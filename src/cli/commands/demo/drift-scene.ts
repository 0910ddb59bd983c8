import type { JsonObject } from "../../../core/object/json.ts";
import type { Line } from "../../terminal/line.ts";
import { type Playing, tellUntil } from "./playing.ts";
import { excerptReport, readReport } from "./report.ts";
import { writeAndWait } from "./web-deployment.ts";

const MANAGER = "kubectl-edit";

const BEFORE = [
  "Someone bypasses Git and edits the live web Deployment, changing the image and adding an environment variable.",
];

const EDIT: readonly Line[] = [
  ["image: registry.example/shop-web:hotfix"],
  ["env:   LOG_LEVEL=debug", { text: "    (env is not set in Git)", tone: "faint" }],
];

const PATCH: JsonObject = {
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

/** Act 3: somebody edits the cluster by hand. */
export async function playForeignEdit(playing: Playing): Promise<undefined> {
  const { narrator, feed } = playing;
  await narrator.say(BEFORE);
  narrator.command("kubectl -n shop edit deployment web");
  narrator.show(EDIT);
  narrator.mark();
  const before = feed.current();
  const tookMs = await writeAndWait(playing, { manager: MANAGER, patch: PATCH });
  await feed.until(({ drift }) => drift.some(({ manager }) => manager === MANAGER));
  await tellUntil(playing, before, ({ inSync }) => inSync);
  await narrator.say([
    `${tookMs} ms after the edit, the Deployment matched Git again. The added variable is gone too, which a plain “kubectl apply” would have kept. The agent also commits a drift report to a separate branch. Who changed what, and when, comes from the object's managedFields:`,
  ]);
  const { command, text } = await readReport(playing, MANAGER);
  narrator.command(command);
  narrator.quote(excerptReport(text));
  await narrator.say([
    "To keep such a change, commit it to the repository. It then rolls out in dependency order, like any other.",
  ]);
  return undefined;
}
