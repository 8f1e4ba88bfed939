/** A hook that loads events and groups consecutive repeats. */
import type { Event } from '@keelson/shared/model'
import { listEvents } from '@keelson/shared/web'
import { useQuery } from './queries.ts'

/** Events of some subjects such as "volume/data", or of everything, equal ones in a row as one. */
export function useEvents(most: number, ...subjects: readonly string[]): readonly Event[] {
  const question = { pageSize: most, subjects, newestFirst: true, grouped: subjects.length === 0 }
  return useQuery(listEvents, question, { on: ['event'] }).value?.events ?? []
}
