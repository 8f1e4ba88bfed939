/**
 * Checks an encoded request against the limits in the proto files. It runs before decoding, because
 * decoding a few megabytes of small values already blocks the coordinator for too long.
 */
export { measureRequest, type Oversize, withoutOversizedItems } from './measure.ts'
export { type BatchItem, describeExcess } from './meter.ts'
