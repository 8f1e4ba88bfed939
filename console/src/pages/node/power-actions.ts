/** The dialogs that switch a node's power through its BMC. */
import type { Node, NodePowerAction } from '@keelson/shared/model'
import { setNodePower } from '@keelson/shared/web'
import type { Action, Field } from '../../actions/index.ts'

const FORCE: Field = {
  name: 'force',
  label: 'Force',
  kind: 'flag',
  hint: 'Cut the power even if the node is online or still replicating. Its VMs lose unsaved data.',
}

function powerAction(action: NodePowerAction, effect: string): Action<Node> {
  const verb = action.toLowerCase()

  return {
    title: `Power ${verb}`,
    done: 'done',
    method: 'SetNodePower',
    ...(action !== 'On' && { loses: true, fieldsOf: () => [FORCE] }),
    async run({ meta: { name, uid } }, { force }, { send }) {
      const request = { name, action, force: Boolean(force), expectedUid: uid }
      const { warnings } = await send(setNodePower, request)
      return [effect, ...warnings].join('; ')
    },
  }
}

/** All are always offered, because the last known power state may be minutes old. */
export const NODE_POWER_ACTIONS: readonly Action<Node>[] = [
  powerAction('On', 'is powered on, and is not fenced while it boots'),
  powerAction('Cycle', 'loses power without a shutdown, and is powered on again'),
  powerAction('Off', 'loses power without a shutdown'),
]
