"""The soak test for two regions: a cluster with the primary, and a second cluster that is its standby."""
