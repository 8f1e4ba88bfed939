/** Databases and other managed apps, which live in Kubernetes. */
import type { Address } from '../address.ts'
import { APPS } from './app/index.ts'
import { ListedPage } from './listed/index.ts'

export function Apps(address: Address) {
  return <ListedPage of={APPS} {...address} />
}
