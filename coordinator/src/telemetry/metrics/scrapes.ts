/** Tracks whether a monitoring system reads this coordinator's metrics. */
import type { Clock } from '@keelson/shared/runtime'

/** Prometheus drops a series after five minutes, so no working setup scrapes less often. */
const SCRAPED_FOR_MS = 10 * 60_000

/** The scrapes of one process, also while it is a standby. */
export interface ScrapeTracker {
  noteScrape(): void
  isScraped(): boolean
}

/** An endpoint that has just opened counts as scraped, so that a restart raises no finding. */
export function trackScrapes(clock: Clock, hasEndpoint: boolean): ScrapeTracker {
  let scrapedAt = clock.now()
  return {
    noteScrape() {
      scrapedAt = clock.now()
    },
    // The clock may have been set back since the last scrape.
    isScraped: () => hasEndpoint && Math.abs(clock.now() - scrapedAt) < SCRAPED_FOR_MS,
  }
}
