"""The code that demo, lab and soak test share."""
