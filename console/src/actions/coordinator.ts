/** Defines the dialog that removes a stopped coordinator from the cluster's list. */
import { forgetCoordinator } from '@keelson/shared/web'
import type { Action, Managed } from './action.ts'

/** Forgets a coordinator that is down. The row's name is its address. */
export const FORGET_COORDINATOR: Action<Managed> = {
  title: 'Forget',
  done: 'is forgotten',
  method: 'ForgetCoordinator',
  async run({ meta }, _, { send }) {
    await send(forgetCoordinator, { address: meta.name })
    return 'It is no longer reported as down. Its etcd member, if any, is not removed.'
  },
}
