"""The soak test: hours of load and faults for one cluster."""
