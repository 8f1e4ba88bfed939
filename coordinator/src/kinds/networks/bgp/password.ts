/** Stores the BGP password apart from its network, so that no response can contain it. */
import { BGP_PASSWORD } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refuseStillDeleting, requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { refuseField } from '../../common/rules.ts'

/** Sets or clears the password. A change restarts the network's sessions. */
export function decideSetNetworkSecrets(
  state: StateView,
  { bgpPassword, name, stamp }: CommandOf<'SetNetworkSecrets'>,
): Decision {
  if (bgpPassword && !BGP_PASSWORD.test(bgpPassword)) {
    refuseField('bgp_password', 'must be printable ASCII without double quotes and backslashes')
  }

  const network = requireFound(state.table('network').get(name), 'network', name)
  if (network.meta.deletionRequestedAt !== undefined) refuseStillDeleting('network', name)

  if (bgpPassword && network.spec.kind === 'Geneve') {
    refusePrecondition(`network "${name}" is an overlay network; only external networks use BGP`)
  }

  const draft = createDraft(state, stamp)
  const stored = draft.get('networkSecret', name)?.bgpPassword ?? ''
  if (bgpPassword === undefined || bgpPassword === stored) return draft.decision({ name })

  const { hasBgpPassword: _, ...status } = network.status
  if (bgpPassword === '') {
    draft.remove('networkSecret', name)
    draft.put('network', name, { ...network, status })
  } else {
    draft.put('networkSecret', name, { bgpPassword })
    draft.put('network', name, { ...network, status: { ...status, hasBgpPassword: true } })
  }

  const message = `its BGP password was ${bgpPassword === '' ? 'removed' : 'set'}`
  draft.event('Normal', 'NetworkUpdated', `network/${name}`, message)
  return draft.decision({ name })
}
