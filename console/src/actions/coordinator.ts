/** Defines the dialog that removes a stopped coordinator from the cluster's list. */
import { callApi, forgetCoordinator } from '@keelson/shared/web'
import { cli } from '../forms/index.ts'
import type { Action, Managed } from './action.ts'

/** Forgets a coordinator that is down. The row's name is its address. */
export const FORGET_COORDINATOR: Action<Managed> = {
  title: 'Forget',
  done: 'is forgotten',
  method: 'ForgetCoordinator',
  commandOf: ({ meta }) => cli('cluster coordinator delete', [meta.name]),
  async run({ meta }, _, dryRun) {
    await callApi(forgetCoordinator, { address: meta.name, dryRun })
    return 'It is no longer reported as down. Its etcd member, if any, is not removed.'
  },
}
