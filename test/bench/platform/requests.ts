// Figures from the audit log.

import type { LoggedRequest } from "../cluster.ts";
import { type Figure, seconds } from "../rows.ts";

/** A leader stops writing this long after it sent its last successful renewal. */
const RENEW_WITHIN_MS = 8_000;
const WRITE = /^(?:create|update|patch|delete|deletecollection) /;

export function describeDiscovery(requests: readonly LoggedRequest[]): Figure {
  const discovery = requests.filter(({ verbAndResource }) => verbAndResource === "get discovery");
  const paths = [...Map.groupBy(discovery, ({ uri }) => uri.split(/[/?]/)[1])];
  return {
    value: discovery.length,
    text: String(discovery.length),
    details: paths.map(([path, { length }]) => `${length} /${path}`).join(", "),
  };
}

/** Counts the writes to anything but the agent's own records. */
export function describeWrites(requests: readonly LoggedRequest[]): Figure {
  const writes = requests.filter(
    ({ verbAndResource, name }) =>
      WRITE.test(verbAndResource) &&
      !/ (?:leases|events|\w+reviews)$/.test(verbAndResource) &&
      !(/ (?:configmaps|secrets)$/.test(verbAndResource) && /^lockstep[-.]/.test(name)),
  );
  return {
    value: writes.length,
    text: String(writes.length),
    details: writes.map(({ verbAndResource, name }) => `${verbAndResource} ${name}`).join("\n  "),
  };
}

/** Counts the times that a Lease was not renewed in time, until `endMs`. */
export function describeLeases(requests: readonly LoggedRequest[], endMs: number): Figure {
  const renewals = requests.filter(
    ({ verbAndResource, code }) =>
      WRITE.test(verbAndResource) && verbAndResource.endsWith(" leases") && code < 300,
  );
  if (renewals.length === 0) throw new Error("the audit log has no write to a Lease");
  const gapsMs = [...Map.groupBy(renewals, ({ name }) => name).values()].flatMap((group) =>
    group.map(({ receivedAtMs }, index) => (group.at(index + 1)?.atMs ?? endMs) - receivedAtMs),
  );
  const value = gapsMs.filter((gapMs) => gapMs > RENEW_WITHIN_MS).length;
  return { value, text: `${value}; at most ${seconds(Math.max(...gapsMs))} between renewals` };
}
