import type { Command as Program } from "commander";
import { parseDuration } from "../../core/config/values/duration.ts";
import type { Problem } from "../../core/model/base/problem.ts";

const DURATION_MS_MAX = 7 * 86_400_000;

export function addHotfixCommand(program: Program): void {
  program
    .command("hotfix")
    .description("let manual edits of one object stay live for a while, and propose them to Git")
    .argument("<id>", "an object ID, such as deploy/web or ConfigMap/shop/settings")
    .option("--for <duration>", "how long from now, up to 7d", "2h")
    .option("--reason <text>", "the reason, shown in the status and the pull request", "")
    .option("--end", "end the hot-fix, which reverts its edits")
    .option("--timeout <duration>", "maximum time to wait for the agent", "1m");
}

export function validateHotfix(command: Program): readonly Problem[] {
  if (command.name() !== "hotfix") return [];
  if (command.getOptionValue("end") === true) {
    return ["for", "reason"]
      .filter((key) => command.getOptionValueSource(key) === "cli")
      .map((key) => ({
        where: `--${key}`,
        what: "cannot be combined with --end",
        expected: "only one of the two options",
      }));
  }
  const text = String(command.getOptionValue("for"));
  const durationMs = parseDuration(text) ?? 0;
  if (durationMs > 0 && durationMs <= DURATION_MS_MAX) return [];
  const expected = "a positive duration of up to 7d, such as 30m or 2h";
  return [{ where: "--for", what: `invalid duration ${JSON.stringify(text)}`, expected }];
}
