import { expect, test } from "vitest";
import { chooseAddress } from "../../../../src/adapters/git/transport/ssh-transport.ts";

test.each([
  [["IPv4"], [6, 4], 4],
  [["IPv6", "IPv4"], [6, 4], 4],
  [["IPv6"], [4, 6], 6],
  [["IPv6"], [4], 4],
  [["IPv4"], [6], 6],
  [[], [6, 4], 4],
] as const)(
  "a pod with %j reaches a server of the families %j over IPv%i",
  (own, families, chosen) => {
    const interfaces = {
      lo: [{ family: "IPv4", internal: true } as const],
      eth0: own.map((family) => ({ family, internal: false })),
    };
    const addresses = families.map((family) => ({ address: "", family }));
    expect(chooseAddress(addresses, interfaces)?.family).toBe(chosen);
  },
);
