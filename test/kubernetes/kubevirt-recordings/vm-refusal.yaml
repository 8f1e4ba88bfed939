"failure checking preference requirements: insufficient Memory resources of
512Mi provided by instance type, preference requires 2Gi"
