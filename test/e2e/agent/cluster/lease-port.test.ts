import { expect, test } from "vitest";
import { type JsonObject, numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import type { ClockPort } from "../../../../src/ports/clock-port.ts";
import type { LeaseState } from "../../../../src/ports/lease-port.ts";
import { connectTestCluster } from "../../../support/cluster/connect-test-cluster.ts";
import {
  admin,
  describeReal,
  freshNamespace,
  reserveUser,
} from "../../../support/cluster/real-cluster.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { SYSTEM_CLOCK } from "../../../support/time/system-ports.ts";

describeReal("LeasePort on a real API server", () => {
  test("renewals keep a Lease, and another replica acquires it after 13 s without a renewal", async () => {
    const namespace = await freshNamespace();
    const clock = new ManualClock();
    const first = await connectTestCluster({ namespace, holder: "first", clock });
    const second = await connectTestCluster({ namespace, holder: "second", clock });

    // The holder stops writing 8 s after a renewal. Other replicas wait 5 s longer, so that writes
    // in flight can finish.
    expect(describeState(await first.lease.hold("shop"), clock)).toBe("held, renew within 8 s");
    expect(describeState(await second.lease.hold("shop"), clock)).toBe("taken by first for 13 s");
    clock.move(9_000);
    expect(describeState(await first.lease.hold("shop"), clock)).toBe("held, renew within 8 s");
    clock.move(9_000);
    // Expiry counts from when a change was observed, regardless of the holder's clock.
    expect(describeState(await second.lease.hold("shop"), clock)).toBe("taken by first for 13 s");
    clock.move(12_900);
    expect(describeState(await second.lease.hold("shop"), clock)).toBe("taken by first for 0.1 s");
    clock.move(200);
    expect(describeState(await second.lease.hold("shop"), clock)).toBe("held, renew within 8 s");
    expect(describeState(await first.lease.hold("shop"), clock)).toBe("taken by second for 13 s");
    expect(describeLease(await readLease(namespace))).toBe("second 15 s 1 transition(s)");
  });

  test("a released Lease is free at once, and only its holder can release it", async () => {
    const namespace = await freshNamespace();
    const first = await connectTestCluster({ namespace, holder: "first" });
    const second = await connectTestCluster({ namespace, holder: "second" });
    await first.lease.hold("shop");
    await second.lease.release("shop");
    expect((await second.lease.hold("shop")).kind).toBe("not-held");
    await first.lease.release("shop");
    expect(describeLease(await readLease(namespace))).toBe(" 15 s 0 transition(s)");
    expect((await second.lease.hold("shop")).kind).toBe("held");
    await second.lease.release("shop", true);
    expect(describeLease(await readLease(namespace))).toBe(" 1 s 1 transition(s)");
    await first.lease.release("nothing");
  });

  test("a Lease is deleted only by its holder, or when it is free", async () => {
    const namespace = await freshNamespace();
    const first = await connectTestCluster({ namespace, holder: "first" });
    const second = await connectTestCluster({ namespace, holder: "second" });
    await first.lease.hold("shop");
    await second.lease.remove("shop");
    expect(describeLease(await readLease(namespace))).toBe("first 15 s 0 transition(s)");
    await first.lease.release("shop");
    await second.lease.remove("shop");
    await expect(readLease(namespace)).rejects.toThrow("404");
    await second.lease.hold("shop");
    await second.lease.remove("shop");
    await expect(readLease(namespace)).rejects.toThrow("404");
    await second.lease.remove("shop");
  });

  test("exactly one of ten concurrent candidates acquires a Lease", async () => {
    const namespace = await freshNamespace();
    const names = Array.from({ length: 10 }, (_, index) => `replica-${index}`);
    const { user } = await connectTestCluster();
    const replicas = await Promise.all(
      names.map(async (holder) => connectTestCluster({ namespace, holder, user })),
    );
    const states = await Promise.all(replicas.map(async ({ lease }) => lease.hold("shop")));
    expect(states.filter((state) => state.kind === "held")).toHaveLength(1);
  });

  test("signals need only get, create and patch, reach the holder, and renew nothing", async () => {
    const namespace = await freshNamespace();
    const user = await reserveUser({ isAdmin: false });
    const rbac = {
      apiVersion: "rbac.authorization.k8s.io/v1",
      metadata: { name: "leases", namespace },
    };
    const rules = [
      {
        apiGroups: ["coordination.k8s.io"],
        resources: ["leases"],
        verbs: ["get", "create", "patch"],
      },
    ];
    await admin().create({ ...rbac, kind: "Role", rules });
    await admin().create({
      ...rbac,
      kind: "RoleBinding",
      roleRef: { kind: "Role", name: "leases" },
      subjects: [{ kind: "User", name: user.name }],
    });
    const { lease } = await connectTestCluster({ namespace, holder: "first", user });
    const other = await connectTestCluster({ namespace, holder: "second", user });
    await eventually("the role takes effect", async () => lease.hold("shop"));
    const before = await other.lease.hold("shop");
    await other.lease.signal("shop", { webhook: "1" });
    await lease.signal("shop", { failing: "2" });
    const signals = { webhook: "1", failing: "2" };
    expect(await other.lease.hold("shop")).toEqual({ ...before, signals });
    expect(await lease.hold("shop")).toMatchObject({ kind: "held", isAcquired: false, signals });
    await lease.hold("shop", undefined, { unconfirmed: "cart" });
    expect((await other.lease.hold("shop")).signals).toEqual({ ...signals, unconfirmed: "cart" });
  });

  test("hold() reports that the Lease was lost or deleted since the last renewal", async () => {
    const namespace = await freshNamespace();
    const { lease } = await connectTestCluster({ namespace, holder: "first" });
    const target = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", namespace, name: "shop" };
    await lease.hold("shop");
    expect(await lease.hold("shop")).toMatchObject({ isAcquired: false });
    await admin().patch(target, { merge: { spec: { holderIdentity: "" } } });
    expect(await lease.hold("shop")).toMatchObject({ isAcquired: true });
    await admin().delete(target);
    expect(await lease.hold("shop")).toMatchObject({ isAcquired: true });
    expect(await lease.hold("shop")).toMatchObject({ isAcquired: false });
  });

  test("the agent's namespace is created if it is missing", async () => {
    const namespace = `${await freshNamespace()}-new`;
    const { lease } = await connectTestCluster({ namespace, holder: "first" });
    expect((await lease.hold("shop")).kind).toBe("held");
  });
});

/** A clock that starts at the real time and advances only by `move`. */
class ManualClock implements ClockPort {
  #movedMs = 0;
  readonly #startMs = Date.now();

  now(): number {
    return this.#startMs + this.#movedMs;
  }

  move(byMs: number): void {
    this.#movedMs += byMs;
  }

  after(delayMs: number, callback: () => void): () => void {
    return SYSTEM_CLOCK.after(delayMs, callback);
  }

  random(): number {
    return 0.5;
  }
}

function describeState(state: LeaseState, clock: ClockPort): string {
  return state.kind === "held"
    ? `held, renew within ${(state.renewBeforeMs - clock.now()) / 1_000} s`
    : `taken by ${state.holder} for ${(state.expiresAtMs - clock.now()) / 1_000} s`;
}

async function readLease(namespace: string): Promise<JsonObject> {
  const apiVersion = "coordination.k8s.io/v1";
  return admin().get({ apiVersion, kind: "Lease", namespace, name: "shop" });
}

function describeLease(lease: JsonObject): string {
  const holder = textAt(lease, "spec", "holderIdentity") ?? "";
  const seconds = numberAt(lease, "spec", "leaseDurationSeconds");
  return `${holder} ${seconds} s ${numberAt(lease, "spec", "leaseTransitions")} transition(s)`;
}
