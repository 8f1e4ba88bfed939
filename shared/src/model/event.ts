/** The cluster event record, and truncation of its message. */
import type * as contract from '../gen/model/event.ts'
import { shorten } from './shorten.ts'

/** One thing that happened, with whose business it is. */
export interface Event extends contract.Event {
  /** Tenant that owned what it happened to; absent for the operator. */
  readonly tenant?: string
}

/** Events are kept by the thousand and listed together; what is long stands in the resource. */
const LONGEST_MESSAGE = 1_000

/** A text as the message of an event: of a long one its beginning. */
export function eventMessage(text: string): string {
  return shorten(text, LONGEST_MESSAGE)
}
