import { expect, test } from "vitest";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

/** Denies rollouts from 00:18. The fake clock starts at 00:16:40. */
const FREEZE = { kind: "deny", schedule: "18 0 * * *", duration: "1h", allowOverride: true };

test("a closed window does not hold a child that returns unchanged before it was pruned", async () => {
  const spec = { source: { path: "web" }, namespace: "shop", windows: [FREEZE] };
  const commonMetadata = { annotations: { team: "web" } };
  const prune = { limit: { objects: 0, percent: 0 } };
  const files = {
    "clusters/prod/web.yaml": stackDocument("web", { ...spec, prune, commonMetadata }),
    "clusters/prod/own.yaml": configMapText("own", "1"),
    "web/a.yaml": configMapText("a", "1"),
  };
  const agent = await runParent(files);
  await agent.clock.advance(120_000);
  const removal = { "clusters/prod/web.yaml": null, "web/a.yaml": null };
  await agent.push(removal, "Remove\n\nLockstep-Override-Window: web");
  expect(agent.statusOf("web")?.removed).toBe(true);
  await agent.push(files);
  expect(agent.statusOf("web")?.inSync).toBe(true);
});
