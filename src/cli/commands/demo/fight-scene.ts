import type { Playing } from "./playing.ts";
import { readReport, rowsNaming } from "./report.ts";
import { writeAndWait } from "./web-deployment.ts";

const MANAGER = "night-scaler";
const WRITES = 6;
/** Between two writes: as fast as a controller that sees its own change undone. */
const BETWEEN_MS = 400;

const BEFORE = [
  `This time another controller, ${MANAGER}, makes the change. Git specifies three replicas of web, but the controller sets one, and does so again after every revert:`,
];

const AFTER = [
  "The first five writes were reverted immediately. After that, Lockstep treats it as a fight and backs off (2 seconds in this demo; normally 1, 2, then every 5 minutes), so that two controllers do not overload the API server. The object is marked Contested, and the report names the field manager:",
];

/** Act 4: a controller writes the same field again and again; the last write is beyond the budget. */
export async function playFight(playing: Playing): Promise<undefined> {
  const { narrator, feed, pause } = playing;
  await narrator.say(BEFORE);
  narrator.mark();
  for (let count = 1; count <= WRITES; count += 1) {
    const tookMs = await writeAndWait(playing, {
      manager: MANAGER,
      patch: { spec: { replicas: 1 } },
    });
    narrator.news([
      {
        label: "drift",
        tone: "bad",
        text: `${MANAGER} sets replicas to 1; reverted to 3 after ${tookMs} ms`,
      },
    ]);
    await pause(BETWEEN_MS);
  }
  narrator.show([]);
  await narrator.say(AFTER);
  const { command, text } = await readReport(playing, MANAGER);
  narrator.command(command);
  narrator.quote(rowsNaming(MANAGER, text).join("\n"));
  await feed.until(({ inSync }) => inSync);
  return undefined;
}
