"""The connections to a node, and the limits and timers of the requests on them."""
