/**
 * The most bytes written to a connection at once. Queued buffers are shared between clients, but TLS
 * copies whatever is written, so a large write would cost that much memory for each client.
 */
const CHUNK_BYTES = 64 * 1024;
/** A client that has read nothing for this long may be disconnected when memory is needed. */
const STALL_MS = 10_000;
/**
 * A client that reads more slowly than this on average counts as stalled, so that it cannot hold
 * memory for hours.
 */
const READ_BYTES_MIN_PER_MS = 256;

/** The parts of `ServerResponse` that are used here. */
interface Connection {
  readonly writableLength: number;
  on(event: "close" | "drain", listener: () => void): unknown;
  write(bytes: Buffer): boolean;
  end(): unknown;
  destroy(): unknown;
}

/** Writes one response in chunks, respecting backpressure. */
export class ResponseWriter implements SlowResponse {
  readonly #connection: Connection;
  readonly #memoryBudget: MemoryBudget;
  readonly #queue: Buffer[] = [];
  #queuedBytes = 0;
  /** How much of the first queued buffer has been written. */
  #writtenOffset = 0;
  #isWaitingForDrain = false;
  #isEnding = false;
  #isClosed = false;
  #isWatch = false;
  #lastProgressAtMs = performance.now();
  /** When the client last had nothing left to read. Its average read rate is measured from this time. */
  #rateStartMs = this.#lastProgressAtMs;
  #bytesSinceRateStart = 0;

  constructor(connection: Connection, memoryBudget: MemoryBudget) {
    this.#connection = connection;
    this.#memoryBudget = memoryBudget;
    memoryBudget.add(this);
    connection.on("drain", () => {
      this.#isWaitingForDrain = false;
      this.#flushQueue();
    });
    connection.on("close", () => {
      this.#closeAndDropQueue();
    });
  }

  get bufferedBytes(): number {
    return this.#connection.writableLength;
  }

  get unreadBytes(): number {
    return this.#queuedBytes - this.#writtenOffset + this.bufferedBytes;
  }

  /**
   * A watch with unread bytes may always be disconnected, because its client can resume it. Any other
   * response is disconnected only if its client has stalled.
   */
  get isEvictable(): boolean {
    if (this.unreadBytes === 0) return false;
    return this.#isWatch || this.#isStalled;
  }

  get #isStalled(): boolean {
    const now = performance.now();
    const allowedMs = STALL_MS + this.#bytesSinceRateStart / READ_BYTES_MIN_PER_MS;
    return now - this.#lastProgressAtMs > STALL_MS || now - this.#rateStartMs > allowedMs;
  }

  markAsWatch(): void {
    this.#isWatch = true;
  }

  /** Queues bytes. The buffer may be shared with other responses, so it must not be modified. */
  send(bytes: Buffer): void {
    if (this.#isClosed || bytes.length === 0) return;
    if (this.#queue.length === 0) this.#lastProgressAtMs = performance.now();
    if (this.unreadBytes === 0) this.#resetReadRate();
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    const isFirstReference = this.#memoryBudget.retain(bytes);
    this.#flushQueue();
    if (isFirstReference && this.#isWatch && this.unreadBytes > 0) this.#memoryBudget.evictToFit();
  }

  /** Ends the response once the queue is written. */
  end(): void {
    this.#isEnding = true;
    this.#flushQueue();
  }

  disconnect(): void {
    this.#closeAndDropQueue();
    this.#connection.destroy();
  }

  #resetReadRate(): void {
    this.#rateStartMs = performance.now();
    this.#bytesSinceRateStart = 0;
  }

  #flushQueue(): void {
    for (let [firstBuffer] = this.#queue; firstBuffer !== undefined; [firstBuffer] = this.#queue) {
      if (this.#isClosed || this.#isWaitingForDrain) return;
      const chunk = firstBuffer.subarray(this.#writtenOffset, this.#writtenOffset + CHUNK_BYTES);
      this.#writtenOffset += chunk.length;
      this.#bytesSinceRateStart += chunk.length;
      this.#lastProgressAtMs = performance.now();
      this.#isWaitingForDrain = !this.#connection.write(chunk);
      if (this.#writtenOffset === firstBuffer.length) this.#dequeue(firstBuffer);
    }
    if (this.#isEnding && !this.#isClosed) {
      this.#isClosed = true;
      this.#connection.end();
    }
  }

  #dequeue(firstBuffer: Buffer): void {
    this.#queue.shift();
    this.#queuedBytes -= firstBuffer.length;
    this.#writtenOffset = 0;
    this.#memoryBudget.release(firstBuffer);
  }

  #closeAndDropQueue(): void {
    this.#isClosed = true;
    this.#memoryBudget.remove(this);
    for (const bytes of this.#queue.splice(0)) this.#memoryBudget.release(bytes);
    this.#queuedBytes = 0;
    this.#writtenOffset = 0;
  }
}

/** A response that its client may read slowly. */
export interface SlowResponse {
  /** Unread bytes that are buffered for this response alone. */
  readonly bufferedBytes: number;
  /** All unread bytes, including those shared with other responses. */
  readonly unreadBytes: number;
  /** Whether the client may be disconnected to free memory. */
  readonly isEvictable: boolean;
  /** Disconnects the client, and frees the response's share of the memory budget at once. */
  disconnect(): void;
}

/** Limits the memory used by unread responses and incomplete request bodies. */
export interface MemoryBudget {
  /** Starts counting a response's own buffered bytes. */
  add(response: SlowResponse): void;
  remove(response: SlowResponse): void;
  /**
   * Counts a queued buffer once, however many responses share it. Returns `true` if no other response
   * had queued the buffer.
   */
  retain(bytes: Buffer): boolean;
  /** Undoes one `retain`. */
  release(bytes: Buffer): void;
  /** Counts bytes of an incomplete request body. A negative number releases them. */
  countRequestBytes(bytes: number): void;
  /**
   * Disconnects the largest evictable responses until memory use is within the limit.
   * @returns whether memory use is now within the limit. If not, the caller should reject new requests.
   */
  evictToFit(): boolean;
}

/**
 * The size of the memory budget. A single response may exceed it, if the budget was not full when its
 * request arrived.
 */
const BYTES_MAX = 128 * 1024 * 1024;

export function createMemoryBudget(): MemoryBudget {
  const responses = new Set<SlowResponse>();
  const referenceCounts = new Map<Buffer, number>();
  let queuedAndRequestBytes = 0;
  function isOverLimit(): boolean {
    let bytes = queuedAndRequestBytes;
    for (const { bufferedBytes } of responses) bytes += bufferedBytes;
    return bytes > BYTES_MAX;
  }
  return {
    add(response) {
      responses.add(response);
    },
    remove(response) {
      responses.delete(response);
    },
    retain(bytes) {
      const previousReferences = referenceCounts.get(bytes) ?? 0;
      referenceCounts.set(bytes, previousReferences + 1);
      if (previousReferences === 0) queuedAndRequestBytes += bytes.length;
      return previousReferences === 0;
    },
    release(bytes) {
      const remainingReferences = (referenceCounts.get(bytes) ?? 0) - 1;
      if (remainingReferences > 0) referenceCounts.set(bytes, remainingReferences);
      else if (referenceCounts.delete(bytes)) queuedAndRequestBytes -= bytes.length;
    },
    countRequestBytes(bytes) {
      queuedAndRequestBytes += bytes;
    },
    evictToFit() {
      if (!isOverLimit()) return true;
      for (const slowResponse of evictionCandidates(responses)) {
        slowResponse.disconnect();
        if (!isOverLimit()) return true;
      }
      return false;
    },
  };
}

/** The evictable responses, largest first. */
function evictionCandidates(responses: ReadonlySet<SlowResponse>): readonly SlowResponse[] {
  return [...responses]
    .filter(({ isEvictable }) => isEvictable)
    .toSorted((a, b) => b.unreadBytes - a.unreadBytes);
}
