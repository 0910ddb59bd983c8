import { type JsonObject, textAt } from "../../core/object/json.ts";
import { badRequest } from "../base/status-error.ts";
import type { World } from "../kinds/model/resource.ts";
import type { ObjectAnswer } from "../requests/call/object-call.ts";
import { inVersion } from "../requests/call/object-place.ts";
import { answerCall } from "../requests/dispatch.ts";
import { readSelection } from "../requests/read/reads.ts";
import { scaleColumns } from "../tables/built-in-columns.ts";
import { readIncluded, type ShapedResource, shapeAnswer, shapeEvent } from "./answer-shape.ts";
import type { ApiRequest } from "./http/api-request.ts";
import { checkContentType, chooseForm, type Form, PROTOBUF } from "./http/negotiation.ts";
import { objectReply, type Reply, textReply, warningHeaders } from "./http/reply.ts";
import type { ObjectsTarget } from "./http/target.ts";
import type { Verb } from "./http/verb.ts";
import { type ProtobufDecoder, WireError } from "./protobuf/protobuf-decoder.ts";
import type { ToldLines } from "./watch/watch-events.ts";
import { readWatchOptions } from "./watch/watch-options.ts";
import { startWatch, type WatchClient } from "./watch/watch-stream.ts";

/** A request about objects, with its body. */
interface ObjectsRequest {
  readonly request: ApiRequest;
  readonly target: ObjectsTarget;
  readonly verb: Exclude<Verb, "watch">;
  readonly body: Buffer;
}

/** What a request about objects is carried out with. */
interface ObjectsContext {
  readonly world: World;
  readonly protobuf: ProtobufDecoder;
}

/** Carries a request out. @throws {StatusError} when it is refused. */
export function answerObjects(asked: ObjectsRequest, context: ObjectsContext): Reply {
  const { request, target, verb } = asked;
  const { world } = context;
  const { resource, namespace, subresource } = target;
  // Custom kinds take a create at the path of an object as well; what it is called says the body.
  const name = verb === "create" && subresource === "" ? "" : target.name;
  const { isCustom } = resource;
  const { query, userAgent } = request;
  const hasBody = asked.body.length > 0;
  checkContentType({ verb, isCustom, contentType: request.contentType, hasBody });
  const form = chooseForm(request.accept, { isCustom, verb });
  if (form.shape === "table") readIncluded(query);
  const { contentType, body } = textOf(asked, context);
  const answer = answerCall(
    { verb, resource, namespace, name, subresource, query, contentType, body, userAgent },
    world,
  );
  return replyOf(answer, { asked, form, now: world.now() });
}

/** The body as text, whatever it was sent as. @throws {StatusError} 400. */
function textOf(
  { request, target, body }: ObjectsRequest,
  { protobuf }: ObjectsContext,
): { readonly contentType: string; readonly body: string } {
  const { contentType } = request;
  if (contentType !== PROTOBUF || body.length === 0) {
    return { contentType, body: body.toString("utf8") };
  }
  try {
    return { contentType: "application/json", body: JSON.stringify(protobuf.decode(body)) };
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    throw badRequest(
      `the object provided is unrecognized (must be of type ${target.resource.kind}): ${error.message}`,
    );
  }
}

function replyOf(
  answer: ObjectAnswer,
  { asked, form, now }: { asked: ObjectsRequest; form: Form; now: number },
): Reply {
  const { request, target } = asked;
  if (answer.text !== undefined) return textReply(answer.code, answer.text);
  const resource = shapedAs(target);
  const body =
    resource === undefined
      ? answer.body
      : shapeAnswer(answer.body, { form, resource, query: request.query, now });
  const reply = objectReply(body, { status: answer.code, syntax: form.syntax, request });
  const warning = warningHeaders(answer.warnings);
  return warning.length === 0 ? reply : { ...reply, headers: { warning } };
}

/** What the answer is shaped as; `undefined` when it has one shape only. */
function shapedAs({ resource, subresource }: ObjectsTarget): ShapedResource | undefined {
  switch (subresource) {
    case "":
    case "status":
      return resource;
    case "scale":
      return {
        group: "autoscaling",
        version: "v1",
        kind: "Scale",
        isCustom: false,
        columns: scaleColumns(resource),
      };
    default:
      return undefined;
  }
}

interface WatchContext {
  readonly world: World;
  readonly told: ToldLines;
  readonly onDefect: (error: unknown) => void;
}

/** Begins a watch. @returns the function that ends it. @throws {StatusError} when it is refused. */
export function answerWatch(
  { request, target }: Omit<ObjectsRequest, "body" | "verb">,
  client: WatchClient,
  { world, told, onDefect }: WatchContext,
): () => void {
  const { resource, namespace, name } = target;
  const { query } = request;
  const form = chooseForm(request.accept, { isCustom: resource.isCustom, verb: "watch" });
  const selects = readSelection(query, resource);
  const options = readWatchOptions(query);
  if (form.shape === "table") readIncluded(query);
  const watch = {
    resource,
    namespace,
    options,
    told,
    // The ages in a table are those of the moment, and its first line is longer.
    form: form.shape === "table" ? undefined : `${form.shape} ${form.version}`,
    onDefect,
    selects: (object: JsonObject) =>
      selects(object) && (name === "" || textAt(object, "metadata", "name") === name),
    shape: (stored: JsonObject, isFirst: boolean) =>
      shapeEvent(inVersion(stored, resource), { isFirst, form, resource, query, now: world.now() }),
  };
  return startWatch(watch, client, world);
}
