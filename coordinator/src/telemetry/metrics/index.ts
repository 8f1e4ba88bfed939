/** Prometheus metrics of the cluster, its nodes and the coordinator process. */
export { timeCommits } from './commits.ts'
export { type MetricsSource, renderMetrics } from './render.ts'
export { type ScrapeTracker, trackScrapes } from './scrapes.ts'
export { type MetricsServer, type MetricsServerOptions, serveMetrics } from './server.ts'
