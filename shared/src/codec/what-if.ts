/** Converts what-if scenario steps between protobuf and domain types. */
import {
  addNodesCodec,
  failureDomainCodec,
  placeFlavorCodec,
  placementPolicyCodec,
} from '../gen/codec/placement.ts'
import type * as pb from '../gen/keelson/v1/placement.ts'
import type { WhatIfStep } from '../model/index.ts'
import { type Codec, invalid } from './record.ts'

export const whatIfStepCodec: Codec<pb.WhatIfStep, WhatIfStep> = {
  read({ action }, path) {
    switch (action?.$case) {
      case 'failNode':
        return { type: 'FailNode', node: action.value }
      case 'failDomain':
        return {
          type: 'FailDomain',
          domain: failureDomainCodec.read(action.value, `${path}.fail_domain`),
        }
      case 'returnNode':
        return { type: 'ReturnNode', node: action.value }
      case 'drainNode':
        return { type: 'DrainNode', node: action.value }
      case 'removeNode':
        return { type: 'RemoveNode', node: action.value }
      case 'addNodes':
        return { type: 'AddNodes', ...addNodesCodec.read(action.value, `${path}.add_nodes`) }
      case 'place':
        return { type: 'Place', ...placeFlavorCodec.read(action.value, `${path}.place`) }
      case 'setPolicy':
        return {
          type: 'SetPolicy',
          policy: placementPolicyCodec.read(action.value, `${path}.set_policy`),
        }
      default:
        return invalid(`${path}.action`, 'is missing')
    }
  },
  write: (step) => ({ action: actionOf(step) }),
}

function actionOf(step: WhatIfStep): pb.WhatIfStep['action'] {
  switch (step.type) {
    case 'FailNode':
      return { $case: 'failNode', value: step.node }
    case 'FailDomain':
      return { $case: 'failDomain', value: failureDomainCodec.write(step.domain) }
    case 'ReturnNode':
      return { $case: 'returnNode', value: step.node }
    case 'DrainNode':
      return { $case: 'drainNode', value: step.node }
    case 'RemoveNode':
      return { $case: 'removeNode', value: step.node }
    case 'AddNodes':
      return { $case: 'addNodes', value: addNodesCodec.write(step) }
    case 'Place':
      return { $case: 'place', value: placeFlavorCodec.write(step) }
    case 'SetPolicy':
      return { $case: 'setPolicy', value: placementPolicyCodec.write(step.policy) }
  }
}
