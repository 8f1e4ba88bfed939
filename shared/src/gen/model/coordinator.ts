// Made of keelson/coordinator/v1/coordinator.proto by `make gen`.

/** A file of readings. It only grows, and only whoever made it adds to it. */
export interface ReadingFile {
  /** Its name says what it covers, and in which format. */
  readonly name: string
  /** Bytes it has. */
  readonly sizeBytes: number
}

/** Who calls. */
export interface SessionBegin {
  /** Address and port of the host. */
  readonly peer: string
  /** Its certificate as DER; TLS has verified it, and that the host holds its key. */
  readonly certificate: Uint8Array
}

/** How a call of gRPC ends. */
export interface SessionEnd {
  /** Code of gRPC; 0 for a good end. */
  readonly code: number
  /** Why, for people. */
  readonly details: string
  /** Trailers, as HTTP/2 carries them. */
  readonly trailers: Readonly<Record<string, string>>
}

/** One step of a session. */
export interface SessionNote {
  /** The standby's number for the session; 0 with a pulse. */
  readonly session: number
  /** One of these; a note with none is passed over. */
  readonly note: { readonly type: 'Begin'; readonly begin: SessionBegin } | { readonly type: 'LetIn'; readonly letIn: boolean } | { readonly type: 'Part'; readonly part: Uint8Array } | { readonly type: 'Message'; readonly message: Uint8Array } | { readonly type: 'Room'; readonly room: number } | { readonly type: 'End'; readonly end: SessionEnd } | { readonly type: 'Gone'; readonly gone: boolean } | { readonly type: 'PulseMs'; readonly pulseMs: number }
}
