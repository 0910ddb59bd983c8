import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import { copyNamespaceOf, LOGIN_KEY } from "./cluster.ts";
import { MEMBERS } from "./history.ts";
import type { FamilyWorld, WorldObserver } from "./world.ts";

const COPY_NAMESPACES = MEMBERS.map(copyNamespaceOf);

/** Checks what Git cannot bring back: restored copies, and the chart's password. */
export class DataLaws implements WorldObserver {
  readonly #world: FamilyWorld;

  constructor(world: FamilyWorld) {
    this.#world = world;
  }

  onAgentWrite(key: ObjectKey, before?: JsonObject, after?: JsonObject): void {
    if (COPY_NAMESPACES.includes(idOf(before ?? {}).namespace)) {
      this.#world.report("Copy", `${key} is ${after ? "written" : "deleted"}`);
    }
    if (key !== LOGIN_KEY || before === undefined || after === undefined) return;
    if (textAt(before, "data", "password") !== textAt(after, "data", "password")) {
      this.#world.report("Password", `${key} gets another one`);
    }
  }
}
