"""The test runner behind tools/check."""
