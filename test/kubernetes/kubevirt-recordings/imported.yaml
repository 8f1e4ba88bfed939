phase: Succeeded
progress: 100.0%
