import { expect, it } from 'vitest'
import { VolumeCapability_AccessMode_Mode as Mode, VolumeCapability } from '../csi-api/index.ts'
import { allowsDualAttach, findCapabilityProblem } from './request.ts'

const ways = (mode: Mode, $case: 'block' | 'mount') =>
  VolumeCapability.fromPartial({ accessMode: { mode }, accessType: { $case, value: {} } })

it.each([
  [Mode.SINGLE_NODE_WRITER, 'mount', true, false],
  [Mode.SINGLE_NODE_WRITER, 'block', true, false],
  [Mode.MULTI_NODE_MULTI_WRITER, 'mount', false, false],
  [Mode.MULTI_NODE_MULTI_WRITER, 'block', true, true],
  [Mode.MULTI_NODE_READER_ONLY, 'block', false, false],
] as const)(
  'decides whether CSI access mode %i with access type %s is supported, and whether it allows dual attach',
  (mode, type, isPossible, isShared) => {
    expect(findCapabilityProblem(ways(mode, type)) === undefined).toBe(isPossible)
    expect(allowsDualAttach(ways(mode, type))).toBe(isShared)
  },
)
