/**
 * The frames exchanged between the network thread and the main thread. They are tuples, which are
 * cheapest to copy.
 */
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http'
import type { ChannelOptions } from '@grpc/grpc-js'
import type { KeyPairPem } from '../pki/index.ts'

/** Bytes as Latin-1. A Buffer would take along all of the pool that it is cut from. */
export type PackedBytes = string

/** Bytes to be sent to another thread. */
export const packBytes = (bytes: Buffer): PackedBytes => bytes.toString('latin1')
/** Bytes from another thread. */
export const unpackBytes = (bytes: PackedBytes): Buffer => Buffer.from(bytes, 'latin1')

/** Who calls. */
export interface CallerInfo {
  /** Address and port of the client. */
  readonly peer: string
  readonly headers: IncomingHttpHeaders
  /** The client's certificate as DER, if TLS has verified it and the client holds its key. */
  readonly certificate: Uint8Array | undefined
}

/** How a call of gRPC begins. */
export interface CallHead extends CallerInfo {
  /** "/package.Service/Method". */
  readonly path: string
  /** In epoch milliseconds; Infinity for none. */
  readonly deadlineMs: number
}

/** How a request of HTTP begins that is not gRPC. */
export interface RequestHead extends CallerInfo {
  readonly method: string
  readonly url: string
}

/** Why a call of gRPC has failed. */
export interface Failure {
  readonly code: number
  readonly details: string
  readonly trailers: OutgoingHttpHeaders
}

/** A method of gRPC; one that is not served answers UNIMPLEMENTED. */
export interface PortMethod {
  readonly name: string
  readonly path: string
  readonly requestStream: boolean
  readonly responseStream: boolean
  readonly isServed: boolean
}

/** What a port is opened with. */
export interface PortConfig {
  /** "host:port"; port 0 takes a free one. */
  readonly listen: string
  /** Whose certificates of clients count. */
  readonly authorityPem: string
  readonly pair: KeyPairPem
  /** Whether the server has other certificates for some names. */
  readonly asksNames: boolean
  /** Whether it takes requests that are not gRPC. */
  readonly hasWeb: boolean
  /** After so long the kernel asks whether a silent client is still there. */
  readonly idleMs: number
  readonly limits: ChannelOptions
  readonly methods: readonly PortMethod[]
}

/** Frames of an active call, by its ID; `room` grants credit for that many more messages. */
type Flow = ['data', id: number, bytes: PackedBytes] | ['room', id: number, messages: number]

/** What a client does with a call: `end` says that it has sent all. */
export type ClientFrame = Flow | ['end', id: number] | ['gone', id: number]

/** What a server does with a call: `answer` is the one message and the end. */
export type ServerFrame =
  | Flow
  | ['head', id: number, status: number, headers: OutgoingHttpHeaders]
  | ['answer', id: number, bytes: PackedBytes]
  | ['end', id: number, failure: Failure | undefined]
  | ['cut', id: number]

/** From the port. A call that has one request brings it along. */
export type FrameFromPort =
  | ClientFrame
  | ['call', id: number, head: CallHead, request: PackedBytes]
  | ['request', id: number, head: RequestHead]
  | ['name', id: number, serverName: string]
  | ['listening', port: number]
  | ['refused', cause: unknown]
  | ['pulse', readUntilMs: number]

export type FrameToPort =
  | ServerFrame
  | ['listen', order: PortConfig]
  | ['certificate', pair: KeyPairPem, authorityPem: string]
  | ['shown', id: number, pair: KeyPairPem | undefined]
  | ['close', graceMs: number]
