import pLimit from "p-limit";
import { ClusterError, type ClusterErrorCode, tolerate } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import { type ObjectId, objectKey } from "../../core/model/object/object-id.ts";
import {
  type Controls,
  controlsRef,
  controlsTextOf,
  formatControls,
  parseControls,
  renderControlsLease,
} from "../../core/state/objects/controls.ts";
import type { ClusterPort, WriteGuard } from "../../ports/cluster-port.ts";
import { readOrElse } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { stateReadersOf } from "./state-reader.ts";

/**
 * Keeps a copy of a stack's suspension and rollback, for an agent that starts without the state ConfigMap. While
 * the state exists, only the state counts. Whoever writes it updates the copy, and the leader also follows what
 * others have written.
 */
export class ControlsCopy {
  readonly #setup: StackSetup;
  readonly #inTurn = pLimit(1);
  /** What the copy had when this process last read or wrote it. */
  #text: string | undefined;
  #failure: ClusterErrorCode | undefined;

  constructor(setup: StackSetup) {
    this.#setup = setup;
  }

  /** @throws {ClusterError} */
  async read(): Promise<Controls | undefined> {
    const { ports, stateId } = this.#setup;
    const controls = await readControls(ports.agentCluster, stateId);
    this.#text = formatControls(controls ?? {});
    return controls;
  }

  /** Whatever has deleted the state may have deleted the copy too. */
  forget(): void {
    this.#text = undefined;
  }

  /**
   * Updates the copy. A failure is only logged, because the state has the change.
   * @param isWritten Whether this process has written the state. Without that or a control, it sends nothing, so
   * that idle stacks start without a request.
   */
  async follow(state: Controls, isWritten: boolean): Promise<void> {
    // Without a write, only a leader knows that its state is current.
    if (!isWritten && this.#setup.term === undefined) return;
    const text = formatControls(state);
    if (text === "" && this.#text === undefined && !isWritten) return;
    await this.#inTurn(async () => {
      if (text !== this.#text && (await this.#tryWrite(text))) this.#text = text;
    });
  }

  /** @returns false if another attempt may succeed. */
  async #tryWrite(text: string): Promise<boolean> {
    const { config, mask, ports, stateId, term, userPortsFor } = this.#setup;
    const cluster = (term === undefined ? userPortsFor(config) : ports).agentCluster;
    const masked = mask.apply(text);
    try {
      const lease = await readLease(cluster, stateId);
      if (controlsTextOf(lease ?? {}) !== masked) await write(cluster, stateId, masked);
      this.#failure = undefined;
      return true;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const { code, message, retry } = error;
      const what =
        "cannot update this copy of the suspension and rollback, which counts only if the state ConfigMap is deleted";
      const key = objectKey(controlsRef(stateId).id);
      const fields = { stack: config.name, code };
      if (code !== this.#failure) ports.log.warn(`${key}: ${what}: ${message}`, fields);
      this.#failure = code;
      return retry === "after-change";
    }
  }
}

/** The suspension and rollback of a stack whose state ConfigMap is missing. @throws {ClusterError} */
export async function readControls(
  cluster: ClusterPort,
  stateId: ObjectId,
): Promise<Controls | undefined> {
  return parseControls(controlsTextOf((await readLease(cluster, stateId)) ?? {}));
}

/** Call it before a state is deleted for good, so that the next stack with its name starts clean. @throws {ClusterError} */
export async function deleteControls(
  cluster: ClusterPort,
  stateId: ObjectId,
  guard: WriteGuard = {},
): Promise<void> {
  let lease = await readLease(cluster, stateId);
  if (lease === undefined) return;
  // The agent's roles may not let it delete a Lease, so the copy is emptied first.
  if (controlsTextOf(lease) !== "") lease = await write(cluster, stateId, "", guard);
  const preconditions = { uid: uidOf(lease), resourceVersion: resourceVersionOf(lease) };
  await cluster
    .delete({ ref: controlsRef(stateId), ...preconditions, isBackground: true, ...guard })
    .catch(tolerate(ClusterError, "forbidden"));
}

/** An account that may not read the Lease has not written it either. */
async function readLease(cluster: ClusterPort, stateId: ObjectId): Promise<JsonObject | undefined> {
  const ref = controlsRef(stateId);
  return stateReadersOf(cluster).leases.read(ref.id, async () => {
    const lease = await readOrElse(cluster, ref, { denied: () => undefined });
    return lease?.kind === "present" ? lease.object : undefined;
  });
}

async function write(
  cluster: ClusterPort,
  stateId: ObjectId,
  text: string,
  guard: WriteGuard = {},
): Promise<JsonObject> {
  const ref = controlsRef(stateId);
  const body = renderControlsLease(ref, text);
  return (await cluster.apply({ ref, body, isDryRun: false, ...guard })).object;
}
