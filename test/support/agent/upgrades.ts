import { actOnPage } from "../cli/page-actions.ts";

/** Stops the agent, and leaves each state with the version and the record of upgrades of an earlier release. */
export async function stopEarlierVersion(agent, version = 7) {
  await agent.uninstall();
  for (const { data = {} } of agent.cluster.objects.values()) {
    if (data.version === undefined) continue;
    const { hold } = JSON.parse(data.upgrade ?? "{}");
    delete data.version;
    data.upgrade = JSON.stringify({ edition: version - 2, hold: hold && { ...hold, pending: [] } });
  }
}

/** Starts the agent, and returns its writes to the applications. */
export async function start(agent, settings = {}) {
  const writes = [];
  agent.cluster.onRequest = (line) => {
    if (/^(?:apply|create|delete) \S+\/shop\//.test(line)) writes.push(line);
  };
  await agent.install({ prod: { ...agent.prod, ...settings } });
  return writes;
}

/**
 * Upgrades to an agent that reads the running commit as if it had the changes
 * `reading`. The commit `meanwhile` is pushed while no agent runs.
 */
export async function upgrade(agent, reading = {}, meanwhile = {}, version = 7) {
  await prepareUpgrade(agent, reading, meanwhile, version);
  return start(agent);
}

/** Like `upgrade`, but starts no agent. Returns the commit that was running. */
export async function prepareUpgrade(agent, reading, meanwhile, version = 7) {
  await stopEarlierVersion(agent, version);
  const earlier = agent.repository("prod").tip;
  const commit = agent.commit(reading);
  for (const [key, object] of agent.cluster.objects) {
    agent.cluster.objects.set(key, JSON.parse(JSON.stringify(object).replaceAll(earlier, commit)));
  }
  if (meanwhile !== undefined) agent.commit(meanwhile);
  return commit;
}

export function heldIn(agent, stack) {
  const { objects, orphans } = agent.statusOf(stack);
  return [
    ...objects.filter(({ blockers }) => blockers[0]?.reason === "HeldAfterUpgrade"),
    ...orphans.filter(({ why }) => why?.code === "UpgradeHold"),
  ].map(({ id }) => id);
}

export async function sync(agent, stack) {
  const { plan } = await actOnPage(agent, { stack, verb: "sync" });
  await actOnPage(agent, { stack, verb: "sync", plan });
  await agent.clock.advance(20_000);
}
