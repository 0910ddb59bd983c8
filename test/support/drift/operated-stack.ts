import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { DeleteRequest } from "../../../src/ports/cluster-port.ts";
import { setStateText } from "../agent/pins.ts";
import { editObject, withStatus } from "../agent/server-side-apply.ts";
import { FakeRestartStack } from "../restarts/fake-restart-stack.ts";

/** A stack on the in-memory cluster, in which the test acts as the operators. */
export class OperatedStack extends FakeRestartStack {
  readonly deletes: DeleteRequest[] = [];

  constructor(config?: readonly string[]) {
    super(config);
    const remove = this.cluster.delete.bind(this.cluster);
    this.cluster.delete = async (request) => {
      if (request.ref.id.namespace !== "agents") this.deletes.push(request);
      return remove(request);
    };
    const findKind = this.cluster.findKind.bind(this.cluster);
    this.cluster.findKind = async (kind) => {
      const served = await findKind(kind);
      if (served === undefined) return undefined;
      const facts = { ...served.facts, hasStatusSubresource: kind.group.includes(".") };
      return { ...served, facts, isNamespaced: served.isNamespaced && kind.kind !== "Node" };
    };
  }

  async editAs(manager: string, id: string, patch: JsonObject): Promise<void> {
    this.cluster.put(editObject(this.live(id), manager, patch));
    await this.settle();
  }

  async confirmPrune(): Promise<void> {
    setStateText(this.cluster, this.status.name, "confirmedPrune", this.status.revision);
    await this.restartAgent();
    await this.settle();
  }

  async report(id: string, status: JsonObject): Promise<void> {
    this.cluster.put(withStatus(this.live(id), status));
    await this.settle();
  }
}

/** A manifest of a `Kind.group` at version `v1`. */
export function resource(kindAndGroup: string, name: string, spec: JsonObject = {}): JsonObject {
  const [kind = "", ...group] = kindAndGroup.split(".");
  const apiVersion = group.length === 0 ? "v1" : `${group.join(".")}/v1`;
  return { apiVersion, kind, metadata: { name }, spec };
}
