/** `keelson operation`: list, watch and cancel long-running operations. */
import { defineNoun } from '../../noun/index.ts'
import { text } from '../../verb/index.ts'
import { cancel } from './cancel.ts'
import { operationKind } from './kind.ts'
import { waitVerb } from './wait.ts'
import { watch } from './watch.ts'

export { waitForOperation } from './wait.ts'

export const operation = defineNoun(
  'inspect and cancel long-running operations',
  {
    resource: 'Operation',
    kind: operationKind,
    title: 'operations, newest first',
    example: 'op-0f9d5c1e-2a6b',
    list: {
      filters: { subject: text('kind/name', 'filter by resource, such as volume/data') },
      examples: ['operation list --subject volume/data', 'operation list --limit 5'],
    },
  },
  [watch, waitVerb, cancel],
)
