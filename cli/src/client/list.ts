/** Reads a whole list from the API. */
import { listPages, type Page } from '@keelson/shared/client'
import { requestFor } from '@keelson/shared/contract'
import type { UnaryMethod } from '@keelson/shared/grpc'
import type { Client } from './client.ts'

/** The items of all pages of a list method. Fields that `filter` omits have their defaults. */
export async function listEvery<Request extends object, Response extends Page, Item>(
  client: Pick<Client, 'call'>,
  method: UnaryMethod<Request, Response>,
  filter: NoInfer<Partial<Request>>,
  itemsOf: (page: Response) => readonly Item[],
): Promise<Item[]> {
  const { items } = await listPages(
    (pageSize, pageToken) =>
      client.call(method, requestFor(method, { ...filter, pageSize, pageToken })),
    itemsOf,
  )

  return items
}
